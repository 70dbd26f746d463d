// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Clients;

/// <summary>The result of a swarmctl command.</summary>
internal sealed record CtlResult(int Exit, string Output, string Error)
{
    public CtlResult Succeeded()
    {
        Assert.Equal("", Error);
        Assert.Equal(0, Exit);
        return this;
    }

    /// <summary>
    /// Asserts that the command exited with code 1 and printed an error containing the given text, with no stack trace or standard output.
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
