// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Assertions for failed commands.</summary>
internal static class ToolResultAssertions
{
    /// <summary>Checks that a command failed and printed exactly one line, containing all the given words.</summary>
    public static void FailedWith(this ToolResult result, params string[] words)
    {
        Assert.True(result.ExitCode != 0, $"The command succeeded but should fail. It printed: {result.Output}");
        string[] lines = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string line = Assert.Single(lines, l => l.StartsWith("Error: ", StringComparison.Ordinal));
        Assert.All(words, w => Assert.Contains(w, line, StringComparison.OrdinalIgnoreCase));
        Assert.DoesNotContain("   at ", result.Error, StringComparison.Ordinal);
    }
}
