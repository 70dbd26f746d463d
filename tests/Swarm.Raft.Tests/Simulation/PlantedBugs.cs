// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Known bugs in Raft implementations, injected into otherwise correct members.</summary>
internal static class PlantedBugs
{
    internal static IRaftSimulationWrapper Make(string bug) =>
        bug switch
        {
            "vote not persisted" => new VoteNotPersisted(),
            "commit of an old term by counting" => new OldTermByCounting(),
            "stale read under lease" => new StaleRead(),
            "reused removed id" => new ReusedId(),
            "snapshot over newer log" => new SnapshotOverNewerLog(),
            _ => throw new ArgumentOutOfRangeException(nameof(bug), bug, "no such bug"),
        };

    /// <summary>A member forgets its vote on restart, so it can vote for another candidate in the same term.</summary>
    private sealed class VoteNotPersisted : IRaftSimulationWrapper
    {
        public IRaftStorage Storage(ulong member, IRaftStorage storage) => new Forgetful(storage);

        private sealed class Forgetful(IRaftStorage storage) : IRaftStorage
        {
            public void Write(ReadOnlySpan<Ready> batches)
            {
                Ready[] without = batches.ToArray();
                for (int i = 0; i < without.Length; i++)
                {
                    Ready r = without[i];
                    without[i] = new Ready
                    {
                        HardState = r.HardState is { } hard ? hard with { Vote = 0 } : null,
                        Entries = r.Entries,
                        Snapshot = r.Snapshot,
                        MustSync = r.MustSync,
                    };
                }

                storage.Write(without);
            }

            public IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot) => storage.CreateSnapshot(snapshot);

            public void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState) =>
                storage.InstallSnapshot(snapshot, hardState is { } hard ? hard with { Vote = 0 } : null);

            public Stream? OpenSnapshot(SnapshotMetadata snapshot) => storage.OpenSnapshot(snapshot);

            public void Compact(ulong keepFrom) => storage.Compact(keepFrom);
        }
    }

    /// <summary>
    /// A leader reports an entry of an earlier term as committed as soon as a majority has it (paper, figure 8). It should wait until an
    /// entry of its own term is committed.
    /// </summary>
    private sealed class OldTermByCounting : IRaftSimulationWrapper
    {
        private readonly Dictionary<ulong, LeaderState> _leaders = [];

        public RaftMessage Receiving(ulong member, RaftMessage message)
        {
            if (message.Type == MessageType.MsgAppResp && !message.Reject)
            {
                Dictionary<ulong, ulong> matched = Of(member, message.Term).Matched;
                matched[message.From] = Math.Max(message.Index, matched.GetValueOrDefault(message.From));
            }

            return message;
        }

        public RaftMessage Sending(ulong member, RaftMessage message)
        {
            if (message.Type is not (MessageType.MsgApp or MessageType.MsgHeartbeat))
            {
                return message;
            }

            LeaderState leader = Of(member, message.Term);
            leader.Matched.TryAdd(message.To, 0);
            foreach (LogEntry entry in message.Entries.Span)
            {
                leader.Own = entry.Term == message.Term ? Math.Min(leader.Own, entry.Index) : leader.Own;
            }

            ulong mayCommit = leader.Counted;
            mayCommit = message.Type == MessageType.MsgHeartbeat ? Math.Min(mayCommit, leader.Matched[message.To]) : mayCommit;
            return mayCommit <= message.Commit ? message : message with { Commit = mayCommit };
        }

        /// <summary>Sends the new commit index to all members.</summary>
        public IReadOnlyList<RaftMessage> GetAdditionalMessages(ulong member, RaftMessage message)
        {
            if (
                message.Type != MessageType.MsgAppResp
                || message.Reject
                || Of(member, message.Term) is not { } leader
                || leader.Counted <= leader.ReportedCommit
            )
            {
                return [];
            }

            leader.ReportedCommit = leader.Counted;
            return
            [
                .. leader
                    .Matched.Where(m => m.Value > 0)
                    .Select(m => new RaftMessage
                    {
                        Type = MessageType.MsgHeartbeat,
                        From = member,
                        To = m.Key,
                        Term = message.Term,
                        Commit = Math.Min(leader.ReportedCommit, m.Value),
                    }),
            ];
        }

        private LeaderState Of(ulong member, ulong term)
        {
            if (!_leaders.TryGetValue(member, out LeaderState? leader) || leader.Term != term)
            {
                _leaders[member] = leader = new LeaderState(term);
            }

            return leader;
        }

        private sealed class LeaderState(ulong term)
        {
            internal ulong Term { get; } = term;

            internal Dictionary<ulong, ulong> Matched { get; } = [];

            internal ulong ReportedCommit { get; set; }

            // This many other members form a majority with the leader. The leader was elected with the entries from earlier terms, so they
            // are already on its disk.
            internal ulong Counted =>
                Own == ulong.MaxValue || Matched.Count == 0
                    ? 0
                    : Math.Min(Own - 1, Matched.Values.OrderDescending().ElementAt(((Matched.Count + 1) / 2) - 1));

            /// <summary>The first entry of the leader's own term.</summary>
            internal ulong Own { get; set; } = ulong.MaxValue;
        }
    }

    /// <summary>A leader's lease never expires, so it serves reads for as long as it believes it is the leader.</summary>
    private sealed class StaleRead : IRaftSimulationWrapper
    {
        public Task ReadBarrierAsync(RaftNode node) => node.LeadingTerm != 0 ? Task.CompletedTask : node.ReadBarrierAsync();
    }

    /// <summary>A new member with an empty disk reuses the ID of a removed member.</summary>
    private sealed class ReusedId : IRaftSimulationWrapper
    {
        public ulong NewMember(ulong fresh, IReadOnlyList<ulong> removed) => removed.Count > 0 ? removed[^1] : fresh;
    }

    /// <summary>A member recovers only its snapshot and ignores the newer entries in its log.</summary>
    private sealed class SnapshotOverNewerLog : IRaftSimulationWrapper
    {
        public RaftInitialState Recovered(ulong member, RaftInitialState state) =>
            state.Snapshot.Index == 0
                ? state
                : new RaftInitialState { HardState = state.HardState with { Commit = state.Snapshot.Index }, Snapshot = state.Snapshot };
    }
}
