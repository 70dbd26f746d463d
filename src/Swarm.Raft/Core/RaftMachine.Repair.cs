// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft;

/// <summary>
/// Lets a member that may have lost entries and votes rejoin under the same id. It must not base any decision on its log until it has
/// recovered (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). Repair has three steps:
/// <list type="number">
/// <item>Acknowledge nothing, and send a read so that a quorum of the others confirms the current term. Any later leader must have been
/// elected after this member started.</item>
/// <item>Force a new term, because the current leader may be relying on lost entries, and send a read to the next leader. The response
/// proves that the others committed a new entry unaided. A candidate holding a forgotten vote lacks that entry and can no longer
/// win.</item>
/// <item>Follow the leader as usual, and resume voting once the log is durable up to the read index.</item>
/// </list>
/// Only standard messages are used, so the leader can be running etcd's Raft library. After a restart, repair starts over.
/// </summary>
internal sealed partial class RaftMachine
{
    // Cannot collide with application reads, for which RaftNode uses 8-byte contexts.
    private readonly byte[] _repairContext = [.. "repair"u8, .. new byte[sizeof(ulong)]];
    private ulong _termBeforeRepair;
    private ulong _repairIndex;
    private long _repairAskedAt = -1;

    internal bool IsRepairing { get; private set; }

    private bool MustStaySilent => IsRepairing && _repairIndex == 0;

    /// <summary>Sets the id that distinguishes current repair reads from those sent before a restart.</summary>
    internal void SetRepairId(ulong id) => BinaryPrimitives.WriteUInt64BigEndian(_repairContext.AsSpan(^sizeof(ulong)), id);

    private bool IsRepairResponse(in RaftMessage m) =>
        m is { Type: MessageType.MsgReadIndexResp, Entries.Length: 1 } && m.Entries.Span[0].Data.Span.SequenceEqual(_repairContext);

    private void StepSilently(in RaftMessage m)
    {
        ulong minTerm = Math.Max(Term, _termBeforeRepair + 1);
        bool isFromLeader = m.Type is MessageType.MsgApp or MessageType.MsgHeartbeat or MessageType.MsgSnap;
        if (isFromLeader && m.Term < minTerm)
        {
            Send(
                new RaftMessage
                {
                    Type = MessageType.MsgAppResp,
                    To = m.From,
                    Term = minTerm,
                    Context = CampaignTransfer,
                }
            );
        }
        else if (isFromLeader && _repairAskedAt != _ticks)
        {
            // Each read triggers another heartbeat, so send at most one per tick.
            _repairAskedAt = _ticks;
            Send(
                new RaftMessage
                {
                    Type = MessageType.MsgReadIndex,
                    To = m.From,
                    Entries = new[] { new LogEntry(0, 0, _repairContext) },
                }
            );
        }
        else if (IsRepairResponse(m) && m.Term >= minTerm && _termBeforeRepair == 0)
        {
            _termBeforeRepair = m.Term;
        }
        else if (IsRepairResponse(m) && m.Term >= minTerm)
        {
            _repairIndex = m.Index;
            BecomeFollower(m.Term, 0);
        }
    }

    private void EndRepairIfComplete()
    {
        if (IsRepairing && _repairIndex != 0 && Log.Pending is null && Math.Min(Log.Stable, Log.Committed) >= _repairIndex)
        {
            IsRepairing = false;

            // This member may already have voted in this term, so prevent a second vote.
            Vote = Id;
        }
    }
}
