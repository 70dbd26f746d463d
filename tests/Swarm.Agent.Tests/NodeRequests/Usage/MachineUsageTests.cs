// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Requests;
using Swarm.Runtime;

namespace Swarm.Agent.Tests.Requests;

public sealed class MachineUsageTests
{
    [Fact]
    public void Parse_FilesOfLinux_LeavesOutIdleTimeAndCaches()
    {
        string[] stat = ["cpu  100 200 300 9000 8000 40 60 0 0 0", "cpu0 1 2 3 4 5 6 7 0 0 0"];
        string[] memory = ["MemTotal:   10 kB", "MemFree:   1 kB", "MemAvailable:   6 kB"];

        Assert.Equal(new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(7), MemoryBytes = 4096 }, MachineUsage.Parse(stat, memory));
        Assert.Null(MachineUsage.Parse(stat, []));
    }
}
