// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Node;

/// <summary>Tests key rotation under load and with occasional crashes.</summary>
public sealed class KeyRotationTests
{
    private static readonly byte[][] Keys = [.. Enumerable.Range(0, 8).Select(static k => Enumerable.Repeat((byte)k, 32).ToArray())];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Rotation_UnderLoadAndCrashes_EndsOnEveryMember_AndNothingIsLost(int members)
    {
        for (int seed = 1; seed <= 12; seed++)
        {
            var disks = new SortedDictionary<ulong, Encrypted>();
            var group = new SimulatedGroup(
                seed,
                members,
                static o =>
                {
                    o.SnapshotEntries = 7;
                    o.KeepEntries = 5;
                },
                (id, begin) => disks[id] = new Encrypted(id, seed, begin)
            );
            foreach ((ulong id, Encrypted disk) in disks)
            {
                disk.Attach(group, id);
            }

            int said = Say(group, 0, 15);
            for (uint key = 2; key <= 4; key++)
            {
                foreach (Encrypted disk in disks.Values)
                {
                    disk.Change(key);
                }

                said = Say(group, said, 5);
                ulong victim = disks.Keys.ElementAt((seed + (int)key) % members);
                group.Crash(victim);
                group.Start(victim);
                disks[victim].Resume();
                group.Until(() => disks.Values.All(d => d.Ended == key));
                Assert.All(disks.Values, d => Assert.Equal([key], d.KeysInUse));
                foreach (Encrypted disk in disks.Values)
                {
                    disk.Forget(key - 1);
                }

                // The group is idle and already has a snapshot at the last entry, so the next rotation needs a second snapshot at the same
                // index.
                group.Run(200);
            }

            foreach (ulong id in disks.Keys)
            {
                group.Crash(id);
                group.Start(id);
            }

            said = Say(group, said, 1);
            group.Until(() => group.Members.Values.All(m => m.Machine.AppliedCommands.Count == said));
            Assert.All(group.Members.Values, m =>
                Assert.Equal(Enumerable.Range(1, said).Select(static n => $"{n}"), m.Machine.AppliedCommands)
            );
        }
    }

    [Fact]
    public void TakeSnapshot_TakesOneThoughNoneIsDue()
    {
        var disks = new SortedDictionary<ulong, Encrypted>();
        var group = new SimulatedGroup(3, 1, null, (id, begin) => disks[id] = new Encrypted(id, 3, begin));
        Say(group, 0, 3);
        Assert.Equal(0u, disks[1].Snapshot.Index);

        group.Members[1].Node!.TakeSnapshot();
        group.Until(() => disks[1].Snapshot.Index > 0);

        ulong covered = disks[1].Snapshot.Index;
        Assert.Equal(group.Members[1].Node!.AppliedIndex, covered);
    }

    private static int Say(SimulatedGroup group, int said, int more)
    {
        for (int n = 0; n < more; n++)
        {
            // Propose one entry at a time, so that the test doesn't have to track down proposals with an unknown outcome.
            Task<object?> answer = group.Elect().Node!.ProposeAsync(System.Text.Encoding.UTF8.GetBytes($"{said + 1}"));
            group.Until(() => answer.IsCompleted);
            Assert.True(answer.IsCompletedSuccessfully, answer.Exception?.ToString());
            said++;
        }

        return said;
    }

    private sealed class Encrypted : IMemberStorage, IDisposable
    {
        private readonly SimulatedDisk _files;
        private readonly ulong _id;
        private readonly SortedSet<uint> _known = [1];
        private readonly Late _writing = new();
        private readonly Late _housework = new();
        private SimulatedGroup? _group;
        private RaftDisk? _disk;
        private RaftDiskStorage? _storage;
        private AesGcmLogCipher _cipher = new();

        public Encrypted(ulong id, int seed, RaftInitialState begin)
        {
            _id = id;
            _files = new SimulatedDisk(id + (1000 * (ulong)seed));
            using RaftDisk disk = Open(out RaftRecovery _);
            disk.Write(begin.Entries.Span, begin.HardState);
        }

        public uint Ended { get; private set; }

        public IReadOnlyList<uint> KeysInUse => _storage!.KeysInUse;

        public SnapshotMetadata Snapshot => _disk!.Snapshot;

        public void Attach(SimulatedGroup group, ulong id)
        {
            _group = group;
            _writing.Of = () => group.Members[id].WorkQueues[1];
            _housework.Of = () => group.Members[id].WorkQueues[3];
        }

        public void Change(uint key)
        {
            _known.Add(key);
            _cipher.Add(key, Keys[key]);
            _cipher.Use(key);
            _storage!.BeginRotation();
        }

        // A manager does the same on startup, when its key file shows that a rotation is in progress.
        public void Resume()
        {
            if (_known.Count > 1)
            {
                _storage!.BeginRotation();
            }
        }

        public void Forget(uint key)
        {
            _known.Remove(key);
            _cipher.Remove(key);
        }

        public IRaftStorage Open(out RaftInitialState state)
        {
            _disk = Open(out RaftRecovery recovered);
            state = recovered.State;
            var storage = new RaftDiskStorage(_disk, _housework, _writing);
            storage.SnapshotRequired += (_, _) => _group!.Members[_id].Node!.TakeSnapshot();
            storage.RotationCompleted += (_, _) => Ended = storage.KeysInUse.Single();
            return _storage = storage;
        }

        public void Crash()
        {
            _disk = null;
            Ended = 0;
            _files.CutPower();
        }

        public void Dispose() => _cipher.Dispose();

        private RaftDisk Open(out RaftRecovery recovered)
        {
            _cipher = new AesGcmLogCipher();
            foreach (uint key in _known)
            {
                _cipher.Add(key, Keys[key]);
                _cipher.Use(key);
            }

            return RaftDisk.Open(
                new RaftDiskOptions
                {
                    Directory = "/raft",
                    SegmentBytes = RaftDiskOptions.MinSegmentBytes,
                    Cipher = _cipher,
                    FileSystem = _files,
                },
                new LogIdentity("simulated", _id),
                out recovered
            );
        }
    }

    private sealed class Late : IRaftWorkQueue
    {
        public Func<IRaftWorkQueue>? Of { get; set; }

        public void Post(Action work) => Of?.Invoke().Post(work);
    }
}
