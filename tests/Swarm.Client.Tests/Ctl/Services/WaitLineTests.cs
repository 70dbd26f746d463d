// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the progress lines of <c>--wait</c>.</summary>
public sealed class WaitLineTests
{
    [Theory]
    [InlineData(4, 4, ServicePhase.Converged, "", "web: 4/4 running, converged")]
    [InlineData(3, 3, ServicePhase.Converging, "", "web: 3/4 running, converging")]
    [InlineData(
        3,
        1,
        ServicePhase.Converging,
        "web.2: no suitable node",
        "web: 1/4 updated, 3/4 running, converging (web.2: no suitable node)"
    )]
    [InlineData(2, 0, ServicePhase.Paused, "the update failed (x)", "web: 0/4 updated, 2/4 running, paused: the update failed (x)")]
    [InlineData(4, 4, ServicePhase.RolledBack, "the update failed (x)", "web: 4/4 running, rolled back: the update failed (x)")]
    [InlineData(0, 0, ServicePhase.Stopped, "web.1 failed", "web: 0/4 running, stopped: web.1 failed")]
    public void Line_EachPhase_SaysWhatRunsAndWhy(int running, int updated, ServicePhase phase, string reason, string line) =>
        Assert.Equal(line, WaitFlags.Line(new ServiceProgress("s1", "web", 4, (ulong)running, (ulong)updated, phase, reason)));

    [Theory]
    [InlineData(2, 1, ServicePhase.Converging, "", "import: 1/4 completed, 2 running, converging")]
    [InlineData(0, 4, ServicePhase.Converged, "", "import: 4/4 completed, 0 running")]
    [InlineData(
        0,
        0,
        ServicePhase.Converged,
        "the first run has not started",
        "import: 0/4 completed, 0 running, the first run has not started"
    )]
    [InlineData(0, 3, ServicePhase.Stopped, "import.2 failed", "import: 3/4 completed, 0 running, stopped: import.2 failed")]
    public void Line_Job_SaysHowManyHaveCompleted(int running, int completed, ServicePhase phase, string reason, string line)
    {
        var progress = new ServiceProgress("s1", "import", 4, (ulong)running, (ulong)completed, phase, reason) { IsBatchJob = true };

        Assert.Equal(line, WaitFlags.Line(progress));
    }
}
