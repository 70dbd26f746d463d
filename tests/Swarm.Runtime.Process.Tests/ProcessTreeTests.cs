// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
public sealed class ProcessTreeTests
{
    /// <summary>
    /// An exiting process releases its memory first. Meanwhile it is still alive, but its environment no longer names its task.
    /// </summary>
    [Fact]
    public async Task Kill_ProcessWithMuchMemory_HasEndedAfterwards()
    {
        const string marker = "/tmp/swarm-process-tree/work";
        var start = new ProcessStartInfo("/bin/dd", ["if=/dev/zero", "bs=400M", "count=1", "status=none"])
        {
            RedirectStandardOutput = true,
        };
        start.Environment[ProcessPlanner.TaskDirectoryVariable] = marker;
        using var process = System.Diagnostics.Process.Start(start)!;

        // The first byte arrives once all the memory has been filled.
        Assert.Equal(0, process.StandardOutput.BaseStream.ReadByte());
        await new ProcessTree(marker, null, new ProcessScanner()).KillAsync(
            0,
            TestLimits.Hang,
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        Assert.False(ExecutorFixture.IsAlive(process.Id.ToString(CultureInfo.InvariantCulture)));
    }
}
