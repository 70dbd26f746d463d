// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Connects the store to the replicated log. The store becomes writable once this manager is the leader and all earlier entries have been
/// applied. Entries and snapshots use SwarmKit's formats (<c>InternalRaftRequest</c> and <c>Snapshot</c>), so SwarmKit managers can be
/// members. This type is thread-safe.
/// </summary>
internal sealed class RaftProposer : IProposer, IRaftStateMachine, IRaftObserver
{
    private readonly RaftMemberTable _members;
    private readonly ILogger _logger;

    // Not a ConcurrentQueue: after TryPeek, that keeps its dequeued items alive, and each of them holds a whole entry's objects.
    private readonly Queue<OwnEntry> _ownEntries = new();
    private readonly EntryWriter _writer = new(); // Only the store writer proposes entries.
    private readonly EntryReader _reader = new(); // Only one work queue applies entries.
    private readonly Lock _gate = new();
    private ulong _leadingTerm;
    private ILogListener? _listener;
    private RaftNode? _node;
    private ulong _requestId;

    /// <summary>Creates a proposer. Call <see cref="Attach"/> before the store starts.</summary>
    /// <param name="members">The member table to update from the log.</param>
    /// <param name="requestIds">
    /// The initial request ID. Pick a new random value at each startup to keep IDs unique across members and restarts.
    /// </param>
    /// <param name="logger">An optional logger for invalid entries.</param>
    internal RaftProposer(RaftMemberTable members, ulong requestIds, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(members);
        _members = members;
        _requestId = requestIds;
        _logger = logger ?? NullLogger.Instance;
    }

    /// <summary>Occurs on the apply queue when the leader changes or is lost. Handlers must not block.</summary>
    internal event EventHandler? LeaderHasChanged;

    /// <summary>Gets the error that stopped the local Raft node, or null if it has not failed.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Raised when <see cref="Failure"/> is set. Handlers must stop the manager immediately.</summary>
    public event EventHandler? HasFailed;

    /// <summary>
    /// Gets or sets a hook that can briefly defer the start of a leadership term. By default, the term starts immediately.
    /// </summary>
    internal Action<Action> BeforeLeading { get; set; } = static start => start();

    /// <summary>Sets the Raft node that replicates the log.</summary>
    /// <param name="node">The Raft node, which is started along with the store.</param>
    internal void Attach(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node;
    }

    /// <inheritdoc/>
    public void Start(ILogListener listener)
    {
        ArgumentNullException.ThrowIfNull(listener);
        _listener = listener;
        (_node ?? throw new InvalidOperationException("Call Attach before Start.")).Start();
    }

    /// <inheritdoc/>
    public void Propose(StoreProposal proposal)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        ulong term = proposal.Term;
        if (proposal.Payload is { } payload)
        {
            // SwarmKit cannot force a new cluster if its log has a ConfChange entry that adds a learner. It ignores ConfChangeV2 entries.
            var change = (ConfChange)payload;
            (byte[] data, EntryType type) =
                change.Type == ConfChangeType.AddLearnerNode
                    ? (change.AsV2().Encode(), EntryType.ConfChangeV2)
                    : (change.Encode(), EntryType.ConfChange);
            _node!.ProposeAt(term, proposal.Index, data, type, _ => OnRejected(term));
            return;
        }

        InternalRaftRequest request = proposal.Request!;
        request.Id = ++_requestId;
        lock (_ownEntries)
        {
            _ownEntries.Enqueue(new OwnEntry(term, proposal.Index, request));
        }

        // Followers need task changes promptly for their agents, whereas only the leader acts on feature resources. No agent gets a
        // secret or a config before a task uses it.
        bool isUrgent =
            request.Action.Count == 0 || request.Action.Any(static action => action is { Resource: null, Secret: null, Config: null });
        _node!.ProposeAt(term, proposal.Index, _writer.Write(request), EntryType.Normal, _ => OnRejected(term), isUrgent);
    }

    /// <inheritdoc/>
    public void StepDown(ulong term, string reason) => _node!.StepDown(term);

    /// <summary>
    /// Performs a linearizable read, on the leader or a follower. The result includes every change acknowledged by any manager before this
    /// call (Raft thesis §6.4).
    /// </summary>
    /// <returns>A view of the store.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: no leader responded within two election timeouts. <see cref="SwarmErrorCode.Unavailable"/>:
    /// too many reads are pending, or the local Raft node has stopped.
    /// </exception>
    internal async Task<StoreView> ReadAsync(CancellationToken cancellationToken)
    {
        var view = new TaskCompletionSource<StoreView>(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationTokenRegistration registration = cancellationToken.Register(() => view.TrySetCanceled(cancellationToken));
        try
        {
            _ = CompleteReadAsync(view);
            return await view.Task;
        }
        finally
        {
            registration.Unregister();
        }
    }

    /// <summary>Waits for a quorum to confirm that this manager is still the leader in the given term. Does not wait on disk I/O.</summary>
    /// <exception cref="SwarmException">See <see cref="ReadAsync"/>.</exception>
    internal async Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay)
    {
        try
        {
            await _node!.ConfirmLeadershipAsync(term, maxDelay);
        }
        catch (RaftException e)
        {
            throw ToReadError(e);
        }
    }

    object? IRaftStateMachine.Apply(in LogEntry entry)
    {
        // Membership changes are reported by MembersChanged once they take effect, so the caller sees the updated table and can request the
        // next change.
        if (entry.Type == EntryType.Normal)
        {
            _listener!.EntryCommitted(entry.Index, entry.Term, entry.Data.IsEmpty ? null : GetRequest(entry));
        }

        return null;
    }

    void IRaftStateMachine.MembersChanged(in LogEntry entry, ConfState members)
    {
        // The Raft configuration changes even if the table cannot read the member's data. SwarmKit does the same, and all members must
        // agree.
        ConfChange change = RaftMemberTable.ReadChange(entry);
        try
        {
            _members.Apply(change);
        }
        catch (InvalidProtocolBufferException e)
        {
            ConsensusLog.MemberUnreadable(_logger, change.NodeId, e);
        }

        _listener!.EntryCommitted(entry.Index, entry.Term, null);
    }

    void IRaftStateMachine.Snapshot(Action<IRaftSnapshotSource> captured)
    {
        ClusterSnapshot membership = _members.ToSnapshot();
        _listener!.SnapshotRequested(view => captured(new SnapshotSource(membership, view)));
    }

    void IRaftStateMachine.Restore(SnapshotMetadata snapshot, Stream content)
    {
        var reader = new SnapshotReader(content);
        StoreView state = reader.ReadState(snapshot.Index);
        _members.Reset(reader.Membership.Members, reader.Membership.Removed);
        _listener!.SnapshotInstalled(state);
    }

    void IRaftObserver.StartedLeading(ulong term, ulong lastIndex)
    {
        lock (_gate)
        {
            _leadingTerm = term;
        }

        BeforeLeading(() =>
        {
            lock (_gate)
            {
                if (_leadingTerm == term)
                {
                    _listener!.StartedLeading(term, lastIndex);
                }
            }
        });
    }

    void IRaftObserver.StoppedLeading(ulong term)
    {
        lock (_gate)
        {
            _leadingTerm = 0;
            _listener!.StoppedLeading(term);
        }
    }

    void IRaftObserver.LeaderChanged(ulong leader, ulong term) => LeaderHasChanged?.Invoke(this, EventArgs.Empty);

    void IRaftObserver.Failed(Exception reason)
    {
        Failure = reason;
        ConsensusLog.ConsensusFailed(_logger, reason);
        HasFailed?.Invoke(this, EventArgs.Empty);
    }

    private static SwarmException ToReadError(RaftException error) =>
        error.Code == RaftErrorCode.NotLeader
            ? new SwarmException(SwarmErrorCode.NotLeader, SwarmKitTexts.NoLeader, error) { Reason = RetryProtocol.NoLeaderReason }
            : new SwarmException(SwarmErrorCode.Unavailable, error.Message, error);

    private async Task CompleteReadAsync(TaskCompletionSource<StoreView> view)
    {
        try
        {
            // The Raft node batches concurrent reads into a single request to the other members.
            await _node!.ReadBarrierAsync();
            _listener!.SnapshotRequested(state => view.TrySetResult(state));
        }
        catch (RaftException e)
        {
            view.TrySetException(ToReadError(e));
        }
        catch (Exception e)
        {
            view.TrySetException(e);
        }
    }

    /// <summary>Steps down after a rejected proposal, because later entries in this term would get the wrong indexes.</summary>
    private void OnRejected(ulong term)
    {
        _listener!.StoppedLeading(term);
        _node!.StepDown(term);
    }

    private InternalRaftRequest? GetRequest(in LogEntry entry)
    {
        // Requests proposed by this manager are still in memory and do not need to be parsed.
        lock (_ownEntries)
        {
            while (_ownEntries.TryPeek(out OwnEntry own) && own.Index <= entry.Index)
            {
                _ownEntries.Dequeue();
                if (own.Index == entry.Index && own.Term == entry.Term)
                {
                    return own.Request;
                }
            }
        }

        try
        {
            return _reader.Read(entry.Data.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            // Every member sees the same bytes, so they all skip this entry.
            ConsensusLog.EntryUnreadable(_logger, entry.Index, entry.Term, e);
            return null;
        }
    }

    private readonly record struct OwnEntry(ulong Term, ulong Index, InternalRaftRequest Request);

    private sealed class SnapshotSource(ClusterSnapshot membership, StoreView view) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken) =>
            SnapshotWriter.Write(content, membership, view, cancellationToken);

        public void Dispose()
        {
            // Nothing to release.
        }
    }
}
