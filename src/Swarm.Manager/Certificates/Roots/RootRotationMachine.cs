// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Issuance = Swarm.Api.IssuanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that drives a root rotation to completion. It asks nodes to renew their certificates in batches, and
/// switches to the new root once all available nodes have done so. Unavailable nodes delay this only briefly. Progress is derived from the
/// cluster state, so a new leader can resume after any write. Not thread-safe.
/// </summary>
internal sealed class RootRotationMachine(CaOptions options, CertificateIssuer issuer) : ILeaderMachine
{
    /// <summary>The maximum number of nodes asked to renew per batch, as in SwarmKit.</summary>
    public const int MaxRequests = 30;

    /// <summary>The interval between batches, as in SwarmKit.</summary>
    public static readonly TimeSpan RequestInterval = TimeSpan.FromSeconds(3);

    // A node doesn't report its new certificate until its next session, so wait before asking it again.
    private static readonly TimeSpan RequestRetryDelay = TimeSpan.FromMinutes(1);

    // Nodes that don't have a certificate from the new root yet.
    private readonly SortedSet<string> _waiting = new(StringComparer.Ordinal);

    // When each node was first seen to be unavailable. Reset on a leader change.
    private readonly Dictionary<string, DateTimeOffset> _offline = new(StringComparer.Ordinal);

    // When each node may be asked to renew again.
    private readonly Dictionary<string, DateTimeOffset> _retryAt = new(StringComparer.Ordinal);
    private readonly HashSet<string> _managers = new(StringComparer.Ordinal);

    // Only nodes that changed or whose timer expired are rechecked. The results are cached in _requests and _delaying.
    private readonly SortedSet<string> _changed = new(StringComparer.Ordinal);
    private readonly TimerQueue<string> _timers = new();
    private readonly SortedSet<string> _requests = new(StringComparer.Ordinal);
    private readonly HashSet<string> _blockingNodes = new(StringComparer.Ordinal);

    // Nodes that didn't trust the current root at the last full scan.
    private readonly Queue<string> _nodesWithoutTrust = new();
    private IStoreReader? _view;
    private ByteString _newRoot = ByteString.Empty;
    private CertificateAuthorityInfo? _caInfo;
    private DateTimeOffset? _due;
    private DateTimeOffset _nextRequest;
    private bool _isLeader;
    private bool _isWriting;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Cluster, ObjectKind.Node];

    public DateTimeOffset? NextTimer => _isWriting ? null : _due;

    /// <summary>The reason the new root certificate is unusable, or an empty string if it is usable.</summary>
    public string Problem { get; private set; } = "";

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeader = true;
        _view = view;
        _nextRequest = now;
        ReadCluster();
        Check(now);
    }

    public void StopLeading()
    {
        _isLeader = false;
        _isWriting = false;
        _due = null;
        _caInfo = null;
        Outputs.Clear();
        _newRoot = ByteString.Empty;
        Problem = "";
        _offline.Clear();
        ClearNodes();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = view;
        if (!_isLeader)
        {
            return;
        }

        foreach (StoreChange change in changes)
        {
            if (change.New is Node node)
            {
                ReadNode(node);
            }
            else if (change.New is null && change.Old is Node gone)
            {
                Remove(gone.Id);
            }
        }

        ReadCluster();
        Check(now);
    }

    public void OnTimer(DateTimeOffset now)
    {
        if (_due <= now)
        {
            Check(now);
        }
    }

    /// <summary>Updates the set of reachable managers. A rotation always waits for them, because other managers connect to them.</summary>
    public void OnManagers(IEnumerable<string> nodeIds, DateTimeOffset now)
    {
        _changed.UnionWith(_managers.Where(_waiting.Contains));
        _managers.Clear();
        _managers.UnionWith(nodeIds);
        _changed.UnionWith(_managers.Where(_waiting.Contains));
        Check(now);
    }

    /// <summary>Processes the result of a write.</summary>
    /// <param name="isWritten">False if the write failed.</param>
    public void OnWritten(bool isWritten, DateTimeOffset now)
    {
        if (_isWriting)
        {
            _isWriting = false;
            if (isWritten)
            {
                Check(now);
            }
            else
            {
                _due = now + options.RetryDelay;
            }
        }
    }

    private static bool CanRequest(Node node) =>
        node.Certificate is { } certificate && certificate.Status?.State is not (Issuance.Renew or Issuance.Pending or Issuance.Rotate);

    private static bool Trusts(Node node, ByteString root) =>
        node.Description?.TlsInfo is { } tls && PemCertificates.Normalize(tls.TrustRoot).Equals(root);

    private void ClearNodes()
    {
        _waiting.Clear();
        _retryAt.Clear();
        _changed.Clear();
        _timers.Clear();
        _requests.Clear();
        _blockingNodes.Clear();
        _nodesWithoutTrust.Clear();
    }

    private void ReadCluster()
    {
        ByteString root = _view!.All<Cluster>().FirstOrDefault()?.RootCa?.RootRotation?.CaCert ?? ByteString.Empty;
        if (root.Equals(_newRoot))
        {
            return;
        }

        _newRoot = root;
        _caInfo = null;
        Problem = "";
        ClearNodes();
        if (root.IsEmpty)
        {
            return;
        }

        try
        {
            _caInfo = issuer.ReadCaCertificate(root);
        }
        catch (SwarmException e)
        {
            // The rotation was started by a different manager implementation.
            Problem = e.Message;
            return;
        }

        foreach (Node node in _view.All<Node>())
        {
            ReadNode(node);
        }
    }

    private void ReadNode(Node node)
    {
        if (_caInfo is null || _caInfo.IsIssuerOf(node))
        {
            Remove(node.Id);
        }
        else
        {
            _waiting.Add(node.Id);
            _changed.Add(node.Id);
        }
    }

    private void Remove(string nodeId)
    {
        _waiting.Remove(nodeId);
        _offline.Remove(nodeId);
        _retryAt.Remove(nodeId);
        _changed.Remove(nodeId);
        ClearResult(nodeId);
    }

    private void ClearResult(string nodeId)
    {
        _timers.Cancel(nodeId);
        _requests.Remove(nodeId);
        _blockingNodes.Remove(nodeId);
    }

    private void Check(DateTimeOffset now)
    {
        if (!_isLeader || _isWriting || _view is null)
        {
            return;
        }

        _due = null;
        if (_caInfo is null)
        {
            if (_newRoot.IsEmpty && FormerRoots.Exist(_view) && IsCurrentRootTrusted(now))
            {
                Write(new RootRotationOutput.Forget());
            }

            return;
        }

        while (_timers.TryTakeDue(now, out string nodeId))
        {
            _changed.Add(nodeId);
        }

        foreach (Node node in _changed.Select(_view.Get<Node>).OfType<Node>())
        {
            CheckNode(node, now);
        }

        _changed.Clear();
        _due = _timers.Next;
        if (_requests.Count > 0 && now >= _nextRequest)
        {
            _nextRequest = now + RequestInterval;
            string[] next = [.. _requests.Take(MaxRequests)];
            foreach (string id in next)
            {
                _retryAt[id] = now + RequestRetryDelay;
            }

            _changed.UnionWith(next);
            Write(new RootRotationOutput.Request(next));
        }
        else if (_requests.Count > 0)
        {
            _due = TimerQueue.Earliest(_due, _nextRequest);
        }
        else if (_blockingNodes.Count == 0)
        {
            // The remaining nodes are marked for renewal and will see that when they reconnect.
            Write(new RootRotationOutput.Finish(_newRoot, _waiting.Count));
        }
    }

    private void CheckNode(Node node, DateTimeOffset now)
    {
        ClearResult(node.Id);
        if (!IsOffline(node, now))
        {
            _blockingNodes.Add(node.Id);
        }

        if (!CanRequest(node))
        {
            return;
        }

        if (_retryAt.TryGetValue(node.Id, out DateTimeOffset repeat) && now < repeat)
        {
            _blockingNodes.Add(node.Id);
            _timers.SetEarlier(node.Id, repeat);
        }
        else
        {
            _requests.Add(node.Id);
        }
    }

    private bool IsOffline(Node node, DateTimeOffset now)
    {
        if (node.Status?.State == NodeStatus.Types.State.Ready || _managers.Contains(node.Id))
        {
            _offline.Remove(node.Id);
            return false;
        }

        _offline.TryAdd(node.Id, now);
        DateTimeOffset end = _offline[node.Id] + options.RootRotationGracePeriod;
        if (now >= end)
        {
            return true;
        }

        _timers.SetEarlier(node.Id, end);
        return false;
    }

    private bool IsCurrentRootTrusted(DateTimeOffset now)
    {
        ByteString root = PemCertificates.Normalize(_view!.All<Cluster>().FirstOrDefault()?.RootCa?.CaCert ?? ByteString.Empty);
        while (_nodesWithoutTrust.TryPeek(out string? id) && (_view.Get<Node>(id) is not { } known || Trusts(known, root)))
        {
            _nodesWithoutTrust.Dequeue();
        }

        if (root.IsEmpty || _nodesWithoutTrust.Count > 0 || !ClientRecords.TrustRoot(_view, ClusterCa.DigestOf(root), now))
        {
            return false;
        }

        foreach (Node node in _view.All<Node>().Where(n => !Trusts(n, root)))
        {
            _nodesWithoutTrust.Enqueue(node.Id);
        }

        return _nodesWithoutTrust.Count == 0;
    }

    // Only the last decision of a step is written.
    private void Write(RootRotationOutput output)
    {
        _isWriting = true;
        Outputs.Clear();
        Outputs.Add(output);
    }
}

/// <summary>A write requested by <see cref="RootRotationMachine"/> and executed by <see cref="RootRotationManager"/>.</summary>
internal abstract record RootRotationOutput : MachineOutput
{
    /// <summary>Ask nodes to renew their certificates.</summary>
    public sealed record Request(IReadOnlyList<string> NodeIds) : RootRotationOutput;

    /// <summary>Switch the cluster to the new root certificate and regenerate the join tokens.</summary>
    /// <param name="NewRoot">The new root certificate. The write is skipped if the cluster is no longer rotating to it.</param>
    /// <param name="Offline">The number of nodes that trust only the former root.</param>
    public sealed record Finish(ByteString NewRoot, int Offline) : RootRotationOutput;

    /// <summary>Remove the cross certificates, because all nodes trust the current root.</summary>
    public sealed record Forget : RootRotationOutput;
}
