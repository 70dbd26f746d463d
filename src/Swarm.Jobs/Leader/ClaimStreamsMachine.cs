// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>
/// Streams committed claims and key owners to each host. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>Each stream tracks only changed ids and has one message in flight, so a slow host gets fewer, larger messages.</remarks>
internal sealed class ClaimStreamsMachine : ILeaderMachine
{
    // Loading a long queue in one step would block a thread for seconds, and could cost a new leader its leadership.
    private const int MaxLoadsPerStep = 2_000;

    private readonly Dictionary<string, Claim> _held = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HostStream> _byLease = new(StringComparer.Ordinal);
    private readonly Dictionary<long, HostStream> _byNumber = [];
    private readonly Dictionary<string, HostLease> _newestOfNode = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Work, string Group), int> _heldOfGroup = [];
    private readonly Dictionary<string, Claim.Types.Progress> _progress = new(StringComparer.Ordinal);
    private readonly HashSet<string> _workWithWaiters = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, ulong> _assignedAt = new(StringComparer.Ordinal);
    private IStoreReader? _view;

    // Continuations can be added after a job starts, in which case its host does not know that its report is urgent.
    private int _heldWithContinuations;
    private volatile IEnumerator<Resource>? _unloaded;

    public DateTimeOffset? NextTimer => _unloaded is null ? null : DateTimeOffset.MinValue;

    public IReadOnlyCollection<ObjectKind> Kinds { get; } = [ObjectKind.Node, ObjectKind.Resource];

    public MachineOutputs Outputs { get; } = new();

    /// <summary>Gets the events that the service handles after each step.</summary>
    public Queue<Notice> Notices { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
        foreach (HostLease lease in ClaimRecords.GetAllLeases(view))
        {
            OnLease(lease, ChangeAction.Create);
        }

        foreach (WorkStatus work in ClaimRecords.GetAllWork(view))
        {
            OnWork(work, ChangeAction.Create);
        }

        _unloaded = view.ResourcesByKind(ClaimRecords.ClaimKind).GetEnumerator();
        OnTimer(now);
    }

    public void StopLeading()
    {
        foreach (string leaseId in _byLease.Keys.ToArray())
        {
            Close(leaseId);
        }

        _assignedAt.Clear();
        _held.Clear();
        _heldOfGroup.Clear();
        _heldWithContinuations = 0;
        _progress.Clear();
        _workWithWaiters.Clear();
        _newestOfNode.Clear();
        _view = null;
        _unloaded = null;
    }

    /// <summary>Gets the log index at which a lease's claims last changed in this term. Thread-safe.</summary>
    public ulong GetAssignedIndex(string leaseId) => _unloaded is null ? _assignedAt.GetValueOrDefault(leaseId) : 0;

    /// <summary>Records a job's reported progress for the duration of the attempt.</summary>
    public void SetProgress(string nodeId, ClaimCommand sent)
    {
        string id = ClaimIds.Of(sent);
        if (
            sent.Progress is { } progress
            && _held.GetValueOrDefault(id) is { } held
            && (held.NodeId, held.FencingToken) == (nodeId, sent.FencingToken)
        )
        {
            _progress[id] = new() { Fraction = progress.Fraction, Text = UntrustedText.Sanitize(progress.Text) };
        }
    }

    /// <summary>Gets whether a call contains only success reports, and nothing is waiting on them or on the host's next report.</summary>
    public bool CanDelay(IEnumerable<ClaimCommand> commands) =>
        _workWithWaiters.Count == 0
        && _heldWithContinuations == 0
        && commands.All(IsPlainSuccess)
        && _byLease.Values.All(static stream => stream.Watched.Count == 0);

    /// <summary>Adds the leader's in-memory details to a copy of a claim.</summary>
    public Claim Explain(Claim claim)
    {
        if (claim.State == State.Running && _progress.Count > 0)
        {
            claim.Explanation.Progress = _progress.GetValueOrDefault(ClaimIds.Of(claim));
        }

        // More capacity would not help a claim that is behind a running member of its group.
        if (
            claim.Explanation.WaitReason is WaitReason.NoCapacity or WaitReason.Limit
            && _heldOfGroup.ContainsKey((claim.Work, ClaimRecords.GetGroup(claim)))
        )
        {
            claim.Explanation.WaitReason = WaitReason.Group;
        }

        return claim;
    }

    /// <summary>Opens a stream for a lease, closing any previous one.</summary>
    /// <exception cref="SwarmException">This manager is not the leader, or the node has no such lease.</exception>
    public void Open(long number, string leaseId, string nodeId)
    {
        HostLease? lease = ClaimRecords.FindLease(_view ?? throw ClaimErrors.NotLeader(), leaseId);
        if (lease is null || lease.NodeId != nodeId)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, "this node has no such lease. Create a new lease");
        }

        Close(leaseId);
        var stream = new HostStream(number, lease);
        _byLease.Add(leaseId, stream);
        _byNumber.Add(number, stream);
        foreach ((string id, Claim claim) in _held)
        {
            if (claim.LeaseId == leaseId)
            {
                stream.Claims.Add(id);
            }

            if (stream.KeyedWork.Contains(claim.Work))
            {
                stream.Owners.Add(id);
            }
        }

        Send(stream);
    }

    /// <summary>
    /// Notifies a node's open streams once when a claim next fails or completes, or immediately if it has done so since it was read.
    /// </summary>
    public void Watch(string nodeId, Claim read)
    {
        string claimId = ClaimIds.Of(read);
        foreach (HostStream stream in _byLease.Values.Where(stream => stream.NodeId == nodeId))
        {
            if (ClaimRecords.FindClaim(_view!, claimId) is { } current && IsOpen(current) && current.Failures <= read.Failures)
            {
                stream.Watched.Add(claimId);
                Notices.Enqueue(new WaitBegan());
            }
            else
            {
                stream.Ended.Add(claimId);
            }
        }

        SendAll();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (_view is null)
        {
            return;
        }

        _view = view;
        foreach (StoreChange change in changes)
        {
            if (change.Subject is Resource { Kind: ClaimRecords.ClaimKind })
            {
                Claim? claim = ClaimRecords.ReadClaim(change.New as Resource);
                OnClaim(change.Subject.Id, claim);
                if (!IsOpen(claim) || claim is { State: State.Waiting, Failures: > 0 })
                {
                    OnEnded(change.Subject.Id);
                }

                if (claim is { IsFailedByLeader: true } && ClaimRecords.ReadClaim(change.Old as Resource) is { IsFailedByLeader: false })
                {
                    Notices.Enqueue(new JobFailed(claim));
                }
            }
            else if (ClaimRecords.ReadWork(change.Subject as Resource) is { } work)
            {
                OnWork(work, change.Action);
            }
            else if (ClaimRecords.ReadLease(change.Subject as Resource) is { } lease)
            {
                OnLease(lease, change.Action);
            }
            else if (
                _byLease.Count > 0
                && change.Old is Node before
                && change.New is Node after
                && !Describe(before).Equals(Describe(after))
            )
            {
                OnAddressChanged(after.Id);
            }
        }

        SendAll();
    }

    public void OnTimer(DateTimeOffset now)
    {
        for (int i = 0; i < MaxLoadsPerStep && _unloaded is not null; i++)
        {
            if (!_unloaded.MoveNext())
            {
                _unloaded = null;
            }
            else if (ClaimRecords.ReadClaim(_unloaded.Current) is { LeaseId.Length: > 0 })
            {
                // The claim may have changed since the term began.
                OnClaim(_unloaded.Current.Id, ClaimRecords.FindClaim(_view!, _unloaded.Current.Id));
            }
        }

        SendAll();
    }

    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_byNumber.TryGetValue(stream, out HostStream? host))
        {
            host.IsSending = false;
            Send(host);
        }
    }

    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_byNumber.Remove(stream, out HostStream? host))
        {
            _byLease.Remove(host.LeaseId);
        }
    }

    private static bool IsOpen(Claim? claim) => claim?.State is State.Waiting or State.Running;

    private bool IsPlainSuccess(ClaimCommand command) =>
        command.Succeeded is not null && _held.GetValueOrDefault(ClaimIds.Of(command)) is { } held && held.IsIndependent();

    private void OnWork(WorkStatus work, ChangeAction action)
    {
        bool hasWaiters = ClaimRules.Of(work.Work).IsJob
            ? work.WaitReason is WaitReason.NoCapacity or WaitReason.NoSpace or WaitReason.Limit
                || work.SuspectWaitReason != WaitReason.None
            : work.Waiting > 0;
        if (!hasWaiters || action == ChangeAction.Remove)
        {
            _workWithWaiters.Remove(work.Work);
        }
        else if (_workWithWaiters.Add(work.Work))
        {
            Notices.Enqueue(new WaitBegan());
        }
    }

    private void OnEnded(string claimId)
    {
        foreach (HostStream stream in _byLease.Values)
        {
            if (stream.Watched.Remove(claimId))
            {
                stream.Ended.Add(claimId);
            }
        }
    }

    private ClaimChanges.Types.OwnerNode Describe(Node node) =>
        new()
        {
            NodeId = node.Id,
            Hostname = node.Description?.Hostname ?? "",
            Address = node.GetAdvertisedAddress(),
            Web = _newestOfNode.GetValueOrDefault(node.Id)?.Web,
        };

    private void Close(string leaseId)
    {
        if (_byLease.Remove(leaseId, out HostStream? stream))
        {
            _byNumber.Remove(stream.Number);
            Outputs.Close(stream.Number, new SwarmException(SwarmErrorCode.Aborted, "node must disconnect"));
        }
    }

    private void OnLease(HostLease lease, ChangeAction action)
    {
        HostLease? known = _newestOfNode.GetValueOrDefault(lease.NodeId);
        if (action == ChangeAction.Remove)
        {
            Close(lease.Id);
            _assignedAt.TryRemove(lease.Id, out _);
            if (known?.Id == lease.Id)
            {
                _newestOfNode.Remove(lease.NodeId);
            }
        }
        else if (!lease.IsReplaced)
        {
            _newestOfNode[lease.NodeId] = lease;
            if (!Equals(known?.Web, lease.Web))
            {
                OnAddressChanged(lease.NodeId);
            }
        }
    }

    private void OnAddressChanged(string nodeId)
    {
        foreach (HostStream stream in _byLease.Values.Where(static stream => stream.KeyedWork.Count > 0))
        {
            stream.Nodes.Add(nodeId);
        }
    }

    private void OnClaim(string id, Claim? claim)
    {
        _held.Remove(id, out Claim? before);
        Claim? after = claim?.LeaseId.Length > 0 && claim.State != State.Waiting ? claim : null;
        if (after is not null)
        {
            _held.Add(id, after);
        }

        if (before?.FencingToken != after?.FencingToken)
        {
            _progress.Remove(id);
        }

        CountInGroup(before, -1);
        CountInGroup(after, 1);
        _heldWithContinuations -= before is { Job.HasContinuations: true } ? 1 : 0;
        _heldWithContinuations += after is { Job.HasContinuations: true } ? 1 : 0;

        // The holder need not receive its own checkpoints.
        if (
            (before?.FencingToken, before?.Stop, before?.LeaseId, before?.IsLong)
            == (after?.FencingToken, after?.Stop, after?.LeaseId, after?.IsLong)
        )
        {
            return;
        }

        if (after is not null)
        {
            _assignedAt[after.LeaseId] = _view!.Index;
        }

        _byLease.GetValueOrDefault(before?.LeaseId ?? "")?.Claims.Add(id);
        _byLease.GetValueOrDefault(after?.LeaseId ?? "")?.Claims.Add(id);
        string work = (before ?? after)!.Work;
        if (before?.NodeId == after?.NodeId || !ClaimRules.Of(work).IsKeySet)
        {
            return;
        }

        foreach (HostStream stream in _byLease.Values)
        {
            if (stream.KeyedWork.Contains(work))
            {
                stream.Owners.Add(id);
            }
        }
    }

    private void CountInGroup(Claim? claim, int change)
    {
        if (claim is not null && ClaimRecords.GetGroup(claim) is { Length: > 0 } name)
        {
            (string, string) group = (claim.Work, name);
            _heldOfGroup[group] = _heldOfGroup.GetValueOrDefault(group) + change;
            if (_heldOfGroup[group] == 0)
            {
                _heldOfGroup.Remove(group);
            }
        }
    }

    private void SendAll()
    {
        foreach (HostStream stream in _byLease.Values)
        {
            Send(stream);
        }
    }

    private void Send(HostStream stream)
    {
        if (stream.Changes > ClaimLimits.DefaultMaxClaims + (2 * _held.Count))
        {
            // The host is not keeping up. A fresh snapshot would be smaller than this backlog.
            Close(stream.LeaseId);
            return;
        }

        if (_unloaded is not null || stream.IsSending || (stream.IsComplete && stream.Changes == 0))
        {
            return;
        }

        var message = new ClaimChanges { Index = _view!.Index };
        AddClaims(stream, message);
        AddOwners(stream, message);
        while (message.Ended.Count < ClaimLimits.MaxBatch && stream.Ended.TryTake(out string? id))
        {
            message.Ended.Add(id);
        }

        message.IsComplete = !stream.IsComplete && stream.Changes == 0;
        stream.IsComplete |= message.IsComplete;
        stream.IsSending = true;
        Outputs.Send(stream.Number, message);
    }

    private void AddClaims(HostStream stream, ClaimChanges message)
    {
        int bytes = 0;
        while (bytes < ClaimLimits.MaxBatchBytes && stream.Claims.TryTake(out string? id))
        {
            if (_held.TryGetValue(id, out Claim? claim) && claim.LeaseId == stream.LeaseId)
            {
                message.Claims.Add(claim);
                bytes += claim.CalculateSize();
            }
            else
            {
                message.Removed.Add(id);
                bytes += id.Length;
            }
        }
    }

    private void AddOwners(HostStream stream, ClaimChanges message)
    {
        while (message.Owners.Count < ClaimLimits.MaxBatch && stream.Owners.TryTake(out string? id))
        {
            string owner = _held.GetValueOrDefault(id)?.NodeId ?? "";
            message.Owners.Add(new ClaimChanges.Types.Owner { ClaimId = id, NodeId = owner });
            stream.Nodes.Add(owner);
        }

        while (stream.Nodes.TryTake(out string? nodeId))
        {
            if (_view!.Get<Node>(nodeId) is { } node)
            {
                message.Nodes.Add(Describe(node));
            }
        }
    }

    public abstract record Notice;

    /// <summary>Log that the leader failed a job or quarantined a claim.</summary>
    public sealed record JobFailed(Claim Claim) : Notice;

    /// <summary>Flush delayed reports, because something is now waiting on them.</summary>
    public sealed record WaitBegan : Notice;

    private sealed class HostStream(long number, HostLease lease)
    {
        public long Number => number;

        public string LeaseId { get; } = lease.Id;

        public HashSet<string> KeyedWork { get; } =
        [.. lease.Offers.Select(static o => o.Work).Where(static w => ClaimRules.Of(w).IsKeySet)];

        public WorkQueue<string> Claims { get; } = new();

        public WorkQueue<string> Owners { get; } = new();

        public WorkQueue<string> Nodes { get; } = new();

        public string NodeId { get; } = lease.NodeId;

        /// <summary>Gets the claims that callers on this host are awaiting. Bounded by the number of waiting and running claims.</summary>
        public HashSet<string> Watched { get; } = new(StringComparer.Ordinal);

        public WorkQueue<string> Ended { get; } = new();

        public int Changes => Claims.Count + Owners.Count + Nodes.Count + Ended.Count;

        public bool IsSending { get; set; }

        public bool IsComplete { get; set; }
    }
}
