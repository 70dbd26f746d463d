// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Raft.Tests.Node;

/// <summary>
/// Tests a full group against random histories of crashes, broken connections, lost messages, snapshots and membership changes, while
/// clients continuously read and write.
/// </summary>
public sealed class RaftNodeHistoryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void RandomHistories_NothingAcknowledgedIsLost_NothingRejectedHappens_ReadsAreLinearisable(bool onDisk) =>
        TestSeeds.Of(fast: 5, all: 60).ForEach(seed => new History((int)seed, onDisk).Run());

    private sealed class History
    {
        private readonly Random _random;
        private readonly SimulatedGroup _group;
        private readonly List<(string Text, Task<object?> Answer)> _writes = [];
        private readonly List<(SimulatedGroup.Member On, ListMachine Machine, Task Done, string[] MustHold)> _reads = [];
        private readonly HashSet<string> _acknowledged = [];
        private readonly HashSet<string> _rejected = [];
        private int _next;

        public History(int seed, bool onDisk)
        {
            _random = new Random(seed);
            bool lease = seed % 3 == 0;
            _group = new SimulatedGroup(
                seed,
                seed % 2 == 0 ? 3 : 5,
                o =>
                {
                    o.SnapshotEntries = 20;
                    o.KeepEntries = 5;
                    o.Core.ReadMode = lease ? ReadMode.Lease : ReadMode.Quorum;
                    o.Core.MaxMessageBytes = 200;
                    o.Core.MaxInflightMessages = 4;
                },
                onDisk ? (id, begin) => new SimulatedDiskStorage(id, seed, begin) : null
            );
        }

        public void Run()
        {
            for (int i = 0; i < 400; i++)
            {
                Act();
                _group.Run(_random.Next(1, 60));
                Look();
            }

            _group.Loss = 0;
            _group.Cut.Clear();
            foreach (SimulatedGroup.Member member in _group.Members.Values.Where(static m => m.Node is null).ToArray())
            {
                _group.Start(member.Id);
            }

            _group.Elect();
            Task<object?>? last = null;
            _group.Until(() =>
            {
                if (last is null or { IsFaulted: true })
                {
                    last = _group.LeaderOrNone?.Node?.ProposeAsync(Encoding.UTF8.GetBytes("end"));
                }

                return last is { IsCompletedSuccessfully: true };
            });
            Look();
            List<string> said = _group.Members.Values.Select(static m => m.Machine.AppliedCommands).MaxBy(static s => s.Count)!;
            _group.Until(() => _group.Members.Values.All(m => m.Machine.AppliedCommands.Contains("end")));
            Assert.All(_group.Members.Values, m =>
                Assert.Equal(said.Take(m.Machine.AppliedCommands.Count), m.Machine.AppliedCommands.Take(said.Count))
            );
            Assert.All(_acknowledged, text => Assert.Contains(text, said));
            Assert.All(_rejected, text => Assert.DoesNotContain(text, said));
            Assert.Equal(said.Where(static s => s != "end").Distinct().Count(), said.Count(static s => s != "end"));
            Assert.True(_acknowledged.Count > 5, $"only {_acknowledged.Count} writes were acknowledged");
        }

        private void Act()
        {
            ulong[] ids = [.. _group.Members.Keys];
            ulong any = ids[_random.Next(ids.Length)];
            SimulatedGroup.Member member = _group.Members[any];
            switch (_random.Next(20))
            {
                case < 8:
                    string text = $"w{++_next}";
                    SimulatedGroup.Member at = _random.Next(10) == 0 ? member : _group.LeaderOrNone ?? member;
                    if (at.Node is { } proposer)
                    {
                        _writes.Add((text, proposer.ProposeAsync(Encoding.UTF8.GetBytes(text))));
                    }

                    break;
                case < 13 when member.Node is { } reader:
                    _reads.Add((member, member.Machine, reader.ReadBarrierAsync(), [.. _acknowledged]));
                    break;
                case 13 when member.Node is not null && _group.Members.Values.Count(static m => m.Node is null) < ids.Length / 2:
                    _group.Crash(any);
                    break;
                case 14 or 15 when member.Node is null:
                    _group.Start(any);
                    break;
                case 16:
                    _group.Loss = _random.Next(4) == 0 ? 20 : 0;
                    break;
                case 17:
                    _group.Cut.Add((any, ids[_random.Next(ids.Length)]));
                    break;
                case 18:
                    _group.Cut.Clear();
                    break;
                case 19:
                    _group.LeaderOrNone?.Node?.TransferLeadership(any);
                    break;
            }
        }

        private void Look()
        {
            for (int i = _writes.Count - 1; i >= 0; i--)
            {
                (string text, Task<object?> answer) = _writes[i];
                if (answer.IsCompleted)
                {
                    _writes.RemoveAt(i);
                    if (answer.IsCompletedSuccessfully)
                    {
                        _acknowledged.Add(text);
                    }
                    else if (((RaftException)answer.Exception!.InnerException!).Code is RaftErrorCode.NotLeader or RaftErrorCode.Busy)
                    {
                        _rejected.Add(text);
                    }
                }
            }

            for (int i = _reads.Count - 1; i >= 0; i--)
            {
                (SimulatedGroup.Member on, ListMachine machine, Task done, string[] mustHold) = _reads[i];
                if (done.IsCompleted)
                {
                    _reads.RemoveAt(i);
                    if (done.IsCompletedSuccessfully && on.Machine == machine)
                    {
                        Assert.All(mustHold, text => Assert.Contains(text, machine.AppliedCommands));
                    }
                }
            }
        }
    }
}
