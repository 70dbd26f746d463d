// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>
/// Writes a log until the process is killed. The test executable does this instead of running tests when an environment variable names a
/// directory.
/// </summary>
internal static class ChildWriter
{
    internal const string Variable = "SWARM_RAFT_TEST_WRITER";
    internal const int Bytes = 700;
    internal const int SnapshotBytes = 90_000;

    [ModuleInitializer]
    internal static void WriteUntilKilled()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { } directory)
        {
            return;
        }

        var options = new RaftDiskOptions
        {
            Directory = directory,
            SegmentBytes = RaftDiskOptions.MinSegmentBytes,
            SnapshotEntries = 50,
            KeepEntries = 20,
        };
        RaftDisk disk = RaftDisk.Open(options, DiskTestBase.Me, out RaftRecovery found);
        ulong last = Math.Max(found.State.Snapshot.Index, found.State.Entries.Length > 0 ? found.State.Entries.Span[^1].Index : 0);
        using Stream output = Console.OpenStandardOutput();
        while (true)
        {
            int count = (int)(last % 4) + 1;
            disk.Write(DiskTestBase.Entries(1, last + 1, count, Bytes), new HardState(1, 7, last));
            disk.Sync();
            last += (ulong)count;
            output.Write(System.Text.Encoding.ASCII.GetBytes($"{last}\n"));
            if (disk.IsSnapshotDue(last))
            {
                disk.UseSnapshot(DiskTestBase.WriteSnapshot(disk, last, 1, SnapshotBytes));
            }

            disk.Maintain();
        }
    }
}
