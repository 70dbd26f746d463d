// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Clients;

/// <summary>The result of a command line.</summary>
internal sealed record CtlResult(int Exit, string Output, string Error)
{
    public CtlResult Succeeded()
    {
        Assert.Equal("", Error);
        Assert.Equal(0, Exit);
        return this;
    }

    /// <summary>
    /// Checks that the command failed: one line of error with a text, no standard output, and the exit code of a failure.
    /// </summary>
    public void FailedWith(string text)
    {
        Assert.Equal(1, Exit);
        Assert.Equal("", Output);
        Assert.StartsWith("Error: ", Error, StringComparison.Ordinal);
        Assert.Contains(text, Error, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", Error, StringComparison.Ordinal);
    }
}
