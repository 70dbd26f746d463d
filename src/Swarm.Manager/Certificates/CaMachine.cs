// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The certificate service's deterministic state machine. While this manager is the leader, it signs and stores pending node certificates
/// from the committed state, with bounded concurrency. It also responds to nodes waiting for a certificate. Not thread-safe.
/// </summary>
internal sealed class CaMachine(CaOptions options) : ILeaderMachine
{
    private readonly TimerQueue<string> _retries = new();
    private readonly TimerQueue<long> _waitLimits = new();
    private readonly Queue<string> _unsigned = new();
    private readonly HashSet<string> _queued = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inProgress = new(StringComparer.Ordinal);
    private readonly SortedDictionary<long, string> _waiters = [];
    private readonly Dictionary<string, List<long>> _waitersByNode = new(StringComparer.Ordinal);
    private IStoreReader? _view;
    private bool _isLeader;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Node, ObjectKind.Cluster];

    /// <summary>When to call <see cref="OnTimer"/> next, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_retries.Next, _waitLimits.Next);

    public MachineOutputs Outputs { get; } = new();

    /// <summary>Called when this manager becomes the leader.</summary>
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeader = true;
        OnReset(view, now);
    }

    /// <summary>Called when this manager loses leadership.</summary>
    public void StopLeading()
    {
        _isLeader = false;
        _unsigned.Clear();
        _queued.Clear();
        _inProgress.Clear();
    }

    /// <summary>Rescans the entire state.</summary>
    public void OnReset(IStoreReader view, DateTimeOffset now)
    {
        _view = view;
        foreach (Node node in view.All<Node>())
        {
            UpdateNode(node);
        }

        foreach (string nodeId in _waitersByNode.Keys.Where(id => view.Get<Node>(id) is null).Order(StringComparer.Ordinal).ToList())
        {
            RespondToAll(nodeId, null, NotFound(nodeId));
        }

        SignMore();
    }

    /// <summary>Processes committed changes.</summary>
    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = view;
        foreach (StoreChange change in changes)
        {
            if (change.New is Node node)
            {
                UpdateNode(node);
            }
            else if (change.New is null && change.Old is Node gone)
            {
                RespondToAll(gone.Id, null, NotFound(gone.Id));
            }
        }

        SignMore();
    }

    /// <summary>Handles the result of a signing request.</summary>
    /// <param name="certificate">The certificate, or null if signing failed.</param>
    /// <param name="error">The failure reason, or an empty string on success.</param>
    public void OnSigned(CaOutput.Sign request, ByteString? certificate, string error)
    {
        if (_inProgress.Contains(request.NodeId))
        {
            Outputs.Add(
                new CaOutput.Post(
                    new CertificateWrite(request.NodeId, request.Request, request.Role, certificate ?? ByteString.Empty, error)
                )
            );
        }
    }

    /// <summary>Schedules a retry after a transient external CA failure.</summary>
    public void OnSignatureDelayed(CaOutput.Sign request, DateTimeOffset now)
    {
        if (_inProgress.Remove(request.NodeId))
        {
            _retries.Set(request.NodeId, now + CaOptions.ExternalRetryDelay);
            SignMore();
        }
    }

    /// <summary>Processes the result of a write.</summary>
    public void OnPosted(CertificateWrite write, SwarmException? error, DateTimeOffset now)
    {
        if (!_inProgress.Remove(write.NodeId))
        {
            return;
        }

        if (error is not null)
        {
            _retries.Set(write.NodeId, now + options.RetryDelay);
        }
        else if (_view?.Get<Node>(write.NodeId) is { } node)
        {
            // The node may have sent a new request in the meantime.
            UpdateNode(node);
        }

        SignMore();
    }

    /// <summary>
    /// Registers a call that is waiting for a node's certificate. Responds when the certificate is ready, or with the current status after
    /// <see cref="CaOptions.MaxWait"/>.
    /// </summary>
    public void AddWaiter(long request, string nodeId, DateTimeOffset now)
    {
        Node? node = _view?.Get<Node>(nodeId);
        if (node is null)
        {
            Outputs.Respond(request, NotFound(nodeId));
        }
        else if (CertificateWrites.IsFinal(node))
        {
            Outputs.Respond(request, null, CreateResponse(node));
        }
        else if (_waiters.Count >= options.MaxWaiters)
        {
            var error = new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                "too many nodes are waiting for certificates. Try again in a moment"
            );
            Outputs.Respond(request, error);
        }
        else
        {
            _waiters.Add(request, nodeId);
            if (!_waitersByNode.TryGetValue(nodeId, out List<long>? requests))
            {
                requests = [];
                _waitersByNode.Add(nodeId, requests);
            }

            requests.Add(request);
            _waitLimits.Set(request, now + CaOptions.MaxWait);
        }
    }

    /// <summary>Removes a waiting call.</summary>
    public void RemoveWaiter(long request)
    {
        if (_waiters.Remove(request, out string? nodeId))
        {
            _waitLimits.Cancel(request);
            List<long> requests = _waitersByNode[nodeId];
            requests.Remove(request);
            if (requests.Count == 0)
            {
                _waitersByNode.Remove(nodeId);
            }
        }
    }

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(DateTimeOffset now)
    {
        while (_retries.TryTakeDue(now, out string nodeId))
        {
            if (_view?.Get<Node>(nodeId) is { } node)
            {
                UpdateNode(node);
            }
        }

        while (_waitLimits.TryTakeDue(now, out long request))
        {
            Node node = _view!.Get<Node>(_waiters[request])!;
            RemoveWaiter(request);
            Outputs.Respond(request, null, CreateResponse(node));
        }

        SignMore();
    }

    private static SwarmException NotFound(string nodeId) => new(SwarmErrorCode.NotFound, $"node not found: {nodeId}");

    private static NodeCertificateStatusResponse CreateResponse(Node node) =>
        new() { Status = node.Certificate?.Status ?? new IssuanceStatus(), Certificate = node.Certificate ?? new Certificate() };

    private void UpdateNode(Node node)
    {
        if (_isLeader && CertificateWrites.NeedsSignature(node) && _queued.Add(node.Id))
        {
            _unsigned.Enqueue(node.Id);
        }

        if (CertificateWrites.IsFinal(node))
        {
            RespondToAll(node.Id, CreateResponse(node), null);
        }
    }

    private void RespondToAll(string nodeId, NodeCertificateStatusResponse? response, SwarmException? error)
    {
        if (_waitersByNode.TryGetValue(nodeId, out List<long>? requests))
        {
            foreach (long request in requests.ToList())
            {
                RemoveWaiter(request);
                Outputs.Respond(request, error, response);
            }
        }
    }

    private void SignMore()
    {
        if (
            _unsigned.Count == 0
            || _inProgress.Count >= options.MaxSignaturesInFlight
            || _view!.All<Cluster>().FirstOrDefault() is not { } cluster
        )
        {
            return;
        }

        ByteString crossCertificates = FormerRoots.Read(_view);
        while (_inProgress.Count < options.MaxSignaturesInFlight && _unsigned.TryDequeue(out string? nodeId))
        {
            _queued.Remove(nodeId);

            // If a write for this node is in progress, OnPosted checks the node again.
            if (_view.Get<Node>(nodeId) is { } node && CertificateWrites.NeedsSignature(node) && _inProgress.Add(nodeId))
            {
                _retries.Cancel(nodeId);
                Outputs.Add(new CaOutput.Sign(nodeId, node.Certificate.Csr, node.Certificate.Role, cluster, crossCertificates));
            }
        }
    }
}

/// <summary>An output of <see cref="CaMachine"/>, executed by <see cref="NodeCaService"/>.</summary>
internal abstract record CaOutput : MachineOutput
{
    /// <summary>
    /// Sign a CSR and report the certificate or error. The cross certificates are for nodes that trust only a previous root.
    /// </summary>
    public sealed record Sign(string NodeId, ByteString Request, NodeRole Role, Cluster Cluster, ByteString CrossCertificates) : CaOutput;

    /// <summary>Submit a write to the store, then report the result.</summary>
    public sealed record Post(CertificateWrite Write) : CaOutput;
}
