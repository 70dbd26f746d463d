// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Sandboxes;

internal static class RunAssert
{
    /// <summary>Checks for the complete result of the image's <c>sleep</c> program.</summary>
    public static void Slept(RunResult result)
    {
        Is(RunOutcome.Exited, result, "before after");
        Assert.Equal(3, result.ExitCode);
        Assert.False(result.StandardOutput.IsTruncated);
    }

    public static void Is(RunOutcome outcome, RunResult result, string output)
    {
        Assert.True(result.Outcome == outcome, $"Expected {outcome}, but got {result}");
        Assert.Equal(output, result.StandardOutput.Text);
    }

    public static void Fails(SwarmErrorCode code, Action call)
    {
        SwarmException error = Assert.ThrowsAny<SwarmException>(call);
        Assert.True(error.Code == code, $"Expected {code}, but got {error.Code}: {error}");
    }

    public static void Stopped(RunOutcome outcome, Action call) =>
        Assert.Equal(outcome, Assert.Throws<SandboxStoppedException>(call).Outcome);
}
