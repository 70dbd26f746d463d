// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft;

/// <summary>
/// Linearizable reads that bypass the log (thesis §6.4). Heartbeats carry a round number. Responses from a quorum confirm that this member
/// was still leader when the round started, which completes all reads received before then.
/// </summary>
internal sealed partial class RaftMachine
{
    private readonly Queue<PendingRead> _reads = new();
    private readonly List<PendingRead> _earlyReads = [];
    private readonly Queue<(ulong Round, long Ticks)> _rounds = new();
    private List<ReadState> _readStates = [];
    private ulong _round;
    private bool _roundDue;
    private bool _roundWaits;
    private long _leaseFrom = long.MinValue;
    private bool _mayBeSuperseded;

    internal bool RoundDue => _roundDue && Role == RaftRole.Leader;

    internal bool HasReadStates => _readStates.Count > 0;

    /// <summary>
    /// The lease duration in ticks: the minimum election timeout, less a margin for both clocks drifting 10% in opposite directions and one
    /// tick of rounding on each side.
    /// </summary>
    private int LeaseTicks => ((_options.ElectionTicks - 1) * 9 / 11) - 1;

    internal IReadOnlyList<ReadState> TakeReadStates()
    {
        if (_readStates.Count == 0)
        {
            return [];
        }

        List<ReadState> taken = _readStates;
        _readStates = [];
        return taken;
    }

    /// <summary>Starts a read. Returns false if no leader is known, or if too many reads are waiting.</summary>
    /// <param name="context">Identifies the read.</param>
    /// <param name="from">The member that requested the read.</param>
    /// <param name="canWait">Whether the read can wait for the next regular heartbeat.</param>
    internal bool ReadIndex(ReadOnlyMemory<byte> context, ulong from, bool canWait = false)
    {
        if (Role != RaftRole.Leader)
        {
            if (Leader == 0)
            {
                return false;
            }

            Send(
                new RaftMessage
                {
                    Type = MessageType.MsgReadIndex,
                    To = Leader,
                    Entries = new[] { new LogEntry(0, 0, context) },
                }
            );
            return true;
        }

        if (_reads.Count + _earlyReads.Count >= _options.MaxPendingReads)
        {
            return false;
        }

        var read = new PendingRead(from, context, Log.Committed, 0);
        if (!Log.Matches(Log.Committed, Term))
        {
            // Until an entry of its own term is committed, a leader does not know which entries are committed (thesis §6.4, step 1).
            _earlyReads.Add(read);
        }
        else
        {
            Accept(read, canWait);
        }

        return true;
    }

    /// <summary>Sends one round of heartbeats for all reads that arrived since the last call.</summary>
    internal void FlushReads()
    {
        if (RoundDue)
        {
            BroadcastHeartbeat();

            // A leader without other voters is its own quorum.
            ReleaseConfirmed();
        }
    }

    private ReadOnlyMemory<byte> BeginRound()
    {
        bool lease = _options.ReadMode == ReadMode.Lease;
        if (!_roundDue && !lease && _reads.Count == 0)
        {
            return default;
        }

        if (_roundWaits || lease)
        {
            _round++;
            _roundDue = false;
            _roundWaits = false;
            if (lease)
            {
                _rounds.Enqueue((_round, _ticks));
            }
        }

        if (Tracker.Find(Id) is { } self)
        {
            self.RoundConfirmed = _round;
        }

        byte[] context = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(context, _round);
        return context;
    }

    private void ConfirmRound(Progress member, ReadOnlySpan<byte> context)
    {
        if (context.Length == 8)
        {
            member.RoundConfirmed = Math.Max(member.RoundConfirmed, BinaryPrimitives.ReadUInt64BigEndian(context));
            ReleaseConfirmed();
        }
    }

    private void ReleaseConfirmed()
    {
        if (_reads.Count == 0 && _rounds.Count == 0)
        {
            return;
        }

        ulong confirmed = Tracker.QuorumRound();
        while (_reads.TryPeek(out PendingRead read) && read.Round <= confirmed)
        {
            RespondToRead(_reads.Dequeue());
        }

        while (_rounds.TryPeek(out (ulong Round, long Ticks) round) && round.Round <= confirmed)
        {
            _leaseFrom = _rounds.Dequeue().Ticks;
        }
    }

    private void Accept(PendingRead read, bool canWait)
    {
        bool leased =
            _options.ReadMode == ReadMode.Lease
            && !_mayBeSuperseded
            && TransferTarget == 0
            && _leaseFrom != long.MinValue
            && _ticks - _leaseFrom < LeaseTicks;
        if (leased)
        {
            RespondToRead(read);
            return;
        }

        _roundWaits = true;
        _roundDue |= !canWait || Tracker.Configuration.Voters.Count == 1;
        _reads.Enqueue(read with { Round = _round + 1 });
    }

    private void ReleaseEarlyReads()
    {
        if (_earlyReads.Count == 0 || !Log.Matches(Log.Committed, Term))
        {
            return;
        }

        foreach (PendingRead read in _earlyReads)
        {
            Accept(read with { Index = Log.Committed }, canWait: false);
        }

        _earlyReads.Clear();
    }

    private void RespondToRead(PendingRead read)
    {
        if (read.From == Id)
        {
            AddReadState(read.Index, read.Context);
        }
        else
        {
            // The reader will wait to apply this index, so send any deferred commit notification now.
            _appendsDue |= _notUrgent.Last == Log.LastIndex;
            _notUrgent = default;
            Send(
                new RaftMessage
                {
                    Type = MessageType.MsgReadIndexResp,
                    To = read.From,
                    Index = read.Index,
                    Entries = new[] { new LogEntry(0, 0, read.Context) },
                }
            );
        }
    }

    private void AddReadState(ulong index, ReadOnlyMemory<byte> context) => _readStates.Add(new ReadState(index, context));

    private void ResetReads()
    {
        _reads.Clear();
        _earlyReads.Clear();
        _rounds.Clear();
        _round = 0;
        _roundDue = false;
        _roundWaits = false;
        _leaseFrom = long.MinValue;
        _mayBeSuperseded = false;
    }

    private readonly record struct PendingRead(ulong From, ReadOnlyMemory<byte> Context, ulong Index, ulong Round);
}
