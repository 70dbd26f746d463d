// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.Keys;

/// <summary>
/// Interrupts data key and unlock key changes at every disk operation with a power failure, a killed process or a disk error. Afterward,
/// either the old or the new unlock key must unlock the manager, and no log entry may be lost. Once a change that locks the manager has
/// completed, nothing can be read without the key.
/// </summary>
public sealed class KeyChangeCrashTests
{
    private const string Home = "/state";
    private const string RaftHome = "/state/raft";
    private const int Entries = 20;
    private static readonly UnlockKey A = UnlockKey.FromBytes([.. Enumerable.Repeat((byte)1, 32)]);
    private static readonly UnlockKey B = UnlockKey.FromBytes([.. Enumerable.Repeat((byte)2, 32)]);
    private static readonly byte[] Secret = [.. "the launch code is 1234"u8];

    public enum Change
    {
        Lock,
        Unlock,
        AnotherUnlockKey,
        AnotherDataKey,
    }

    public enum End
    {
        PowerLost,
        Killed,
        Error,
    }

    public static TheoryData<Change, End> Cases
    {
        get
        {
            var data = new TheoryData<Change, End>();
            foreach (Change change in Enum.GetValues<Change>())
            {
                foreach (End end in Enum.GetValues<End>())
                {
                    data.Add(change, end);
                }
            }

            return data;
        }
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Cases))]
    public void Change_StoppedAtEveryOperation_NeverLocksOut_NeverLosesAnEntry(Change change, End end)
    {
        (UnlockKey? before, UnlockKey? after) = change switch
        {
            Change.Lock => ((UnlockKey?)null, A),
            Change.Unlock => (A, null),
            Change.AnotherUnlockKey => (A, (UnlockKey?)B),
            _ => (A, A),
        };
        SimulatedDisk start = Begin(before);
        long total = Run(start.Copy(1), change, before, after, long.MaxValue, End.Killed).Calls;
        Assert.True(total > 20, $"{total} operations");
        int outcomes = 0;
        for (long stop = 0; stop < total; stop++)
        {
            for (ulong seed = 1; seed <= (end == End.PowerLost ? 4UL : 1UL); seed++)
            {
                SimulatedDisk disk = start.Copy(seed);
                Outcome outcome = Run(disk, change, before, after, stop, end);
                if (end == End.PowerLost)
                {
                    disk.CutPower();
                }
                else
                {
                    disk.KillProcess();
                }

                outcomes |= 1 << (int)outcome.Reached;
                Judge(disk, before, after, outcome.Reached);
            }
        }

        Assert.Equal(0b111, outcomes);
    }

    private enum Progress
    {
        Nothing,
        KeySet,
        Ended,
    }

    private readonly record struct Outcome(Progress Reached, long Calls);

    private static SimulatedDisk Begin(UnlockKey? key)
    {
        var disk = new SimulatedDisk(1);
        using ManagerKeys keys = ManagerKeys.Open(Home, key, disk, new SeededBytes(1).Fill);
        using RaftDisk log = OpenLog(disk, keys, out _);
        var entries = new LogEntry[Entries];
        for (int i = 0; i < Entries; i++)
        {
            entries[i] = new LogEntry(1, (ulong)i + 1, Secret);
        }

        log.Write(entries, new HardState(1, 0, Entries));
        log.Sync();
        return disk;
    }

    // Runs the whole key change as a manager would, until an operation fails.
    private static Outcome Run(SimulatedDisk disk, Change change, UnlockKey? before, UnlockKey? after, long stop, End end)
    {
        var reached = Progress.Nothing;
        using ManagerKeys keys = ManagerKeys.Open(Home, before, disk, new SeededBytes(2).Fill);
        using RaftDisk log = OpenLog(disk, keys, out _);
        long first = disk.Calls;
        bool stopped = false;
        disk.Fault = (_, _, _) =>
            (stopped |= disk.Calls - 1 - first >= stop) && (end != End.Error || disk.Calls - 1 - first == stop) ? 5 : 0;
        try
        {
            if (change == Change.AnotherDataKey)
            {
                keys.Rotate();
            }
            else
            {
                keys.SetUnlockKey(after, 1);
            }

            reached = Progress.KeySet;
            log.Rotate();
            log.UseSnapshot(Snapshot(log));
            while (log.Maintain()) { }

            keys.Retire(log.KeysInUse());
            reached = Progress.Ended;
            log.Write([new LogEntry(1, Entries + 1, Secret)], new HardState(1, 0, Entries));
            log.Sync();
        }
        catch (LogIOException)
        {
            Assert.True(stopped);
            if (end == End.Error && log.Failure is null)
            {
                // The log is intact, so the manager continues with its old keys.
                log.Write([new LogEntry(1, Entries + 1, Secret)], new HardState(1, 0, Entries));
                log.Sync();
            }
        }

        long calls = disk.Calls - first;
        if (end == End.Error)
        {
            disk.Fault = null;
        }
        else
        {
            // The process was killed, so all later operations fail.
            disk.Fault = static (_, _, _) => 5;
        }

        log.Dispose();
        disk.Fault = null;
        return new Outcome(reached, calls);
    }

    private static void Judge(SimulatedDisk disk, UnlockKey? before, UnlockKey? after, Progress reached)
    {
        // Either key may unlock the manager, but once the change has been reported, the new key must.
        ManagerKeys keys = TryOpen(disk, after)
            ?? (reached == Progress.Nothing ? TryOpen(disk, before) : null)
            ?? throw new InvalidOperationException($"no key opens the manager after {reached}");
        if (reached != Progress.Nothing && after is not null)
        {
            Assert.Null(TryOpen(disk, null));
            if (!after.Equals(before))
            {
                Assert.True(before is null || TryOpen(disk, before) is null);
            }
        }

        using (keys)
        {
            using RaftDisk log = OpenLog(disk, keys, out RaftRecovery found);
            ulong covered = found.State.Snapshot.Index;
            Assert.True(covered is 0 or Entries);
            Assert.True(covered + (ulong)found.State.Entries.Length >= Entries);
            Assert.All(found.State.Entries.ToArray(), static e => Assert.Equal(Secret, e.Data.ToArray()));
            if (covered > 0)
            {
                using var content = new MemoryStream();
                using SnapshotReadStream snapshot = log.OpenSnapshot()!;
                snapshot.CopyTo(content);
                Assert.Equal(Secret, content.ToArray());
            }

            // The next start completes the change.
            if (keys.IsRotating)
            {
                log.Rotate();
                log.UseSnapshot(Snapshot(log));
                while (log.Maintain()) { }

                Assert.True(keys.Retire(log.KeysInUse()));
            }

            Assert.Equal(keys.KeyIds, log.KeysInUse());
        }

        Assert.All(disk.List(RaftHome).Select(static f => Path.Combine(RaftHome, f)).Append(Path.Combine(Home, ManagerKeys.FileName)), f =>
            Assert.Equal(-1, disk.ReadAll(f).AsSpan().IndexOf(Secret.AsSpan(0, 6)))
        );
    }

    private static ManagerKeys? TryOpen(SimulatedDisk disk, UnlockKey? key)
    {
        try
        {
            return ManagerKeys.Open(Home, key, disk, new SeededBytes(3).Fill);
        }
        catch (ManagerLockedException)
        {
            return null;
        }
    }

    private static RaftDisk OpenLog(SimulatedDisk disk, ManagerKeys keys, out RaftRecovery found) =>
        RaftDisk.Open(
            new RaftDiskOptions
            {
                Directory = RaftHome,
                SegmentBytes = RaftDiskOptions.MinSegmentBytes,
                KeepEntries = 3,
                Cipher = keys.Cipher,
                FileSystem = disk,
            },
            new LogIdentity("c", 1),
            out found
        );

    private static SnapshotMetadata Snapshot(RaftDisk log)
    {
        var metadata = new SnapshotMetadata(log.LastIndex, 1, new ConfState([1]));
        using SnapshotWriteStream writer = log.BeginSnapshot(metadata);
        writer.Write(Secret);
        writer.Complete();
        return metadata;
    }
}
