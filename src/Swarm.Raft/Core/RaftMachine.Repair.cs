// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft;

/// <summary>
/// Lets a member return with its id, although it may have forgotten entries and votes. It must not use its log for any decision until it has
/// them again (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). There are three steps:
/// <list type="number">
/// <item>It confirms nothing, and sends a read. So a quorum of the others confirms the current term. Each later leader is elected after
/// the start of this member.</item>
/// <item>It ends this term, because its leader may count on forgotten entries. It sends a read to the next leader. The response shows that
/// the others have committed a new entry alone. A candidate with a forgotten vote lacks this entry, so it can no longer win.</item>
/// <item>It follows this leader as usual. It votes again when it has stored the index of this read.</item>
/// </list>
/// These are usual messages, so the leader can use etcd's library. After a restart, the member begins with the first step.
/// </summary>
internal sealed partial class RaftMachine
{
    // No read of the program has this context: RaftNode uses 8 bytes.
    private readonly byte[] _repairContext = [.. "repair"u8, .. new byte[sizeof(ulong)]];
    private ulong _termBeforeRepair;
    private ulong _repairIndex;
    private long _repairAskedAt = -1;

    internal bool IsRepairing { get; private set; }

    private bool MustStaySilent => IsRepairing && _repairIndex == 0;

    /// <summary>Sets the number that distinguishes the reads of this start from those of earlier starts.</summary>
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
            // Each read causes a heartbeat, so there is only one in each tick.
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

            // It may have voted in this term.
            Vote = Id;
        }
    }
}
