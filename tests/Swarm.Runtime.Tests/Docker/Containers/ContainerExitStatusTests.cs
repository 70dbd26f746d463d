// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Tests.Containers;

public class ContainerExitStatusTests
{
    [Theory]
    [InlineData("2026-01-01T00:00:03Z", 2000)]
    [InlineData("2026-01-01T00:00:00.99Z", 0)]
    [InlineData("0001-01-01T00:00:00Z", null)]
    public void RunTime_IsUnknownOnlyWithoutAnExitTime(string finishedAt, int? milliseconds)
    {
        var container = new ContainerInspectResponse
        {
            State = new() { StartedAt = "2026-01-01T00:00:01Z", FinishedAt = finishedAt },
        };

        Assert.Equal(milliseconds, (int?)ContainerExitStatus.GetRunTime(container)?.TotalMilliseconds);
    }
}
