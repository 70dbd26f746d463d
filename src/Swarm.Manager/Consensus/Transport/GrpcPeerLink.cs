// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// Sends Raft messages to one peer. Log entries must stay in order, but heartbeats, votes and responses may overtake them. The two kinds
/// use separate queues and streams so that a large append never delays a heartbeat. Members run in the transport's mailbox unless marked
/// thread-safe, as <see cref="Add"/> is.
/// </summary>
internal sealed class GrpcPeerLink : IAsyncDisposable
{
    private readonly RaftTransport _owner;
    private readonly PeerQueue _ordered;
    private readonly PeerQueue _unordered;
    private readonly CancellationTokenSource _stop = new();
    private readonly GrpcPeerConnection _connection;
    private readonly PeerCalls _calls;
    private readonly PeerHealth _health;
    private readonly ProbedConnection _probed;
    private int _silentTicks;
    private volatile bool _hasTraffic;
    private ulong _unreachableInTerm = ulong.MaxValue;
    private RaftPeerKind _kind;
    private bool _wasKnown;
    private bool _isDetecting;
    private CancellationTokenSource? _sending;
    private CancellationTokenSource _pause;
    private DateTimeOffset _lastActivity;
    private int _paused;

    internal GrpcPeerLink(RaftTransport owner, RaftPeer peer, ProbedConnection connection)
    {
        _owner = owner;
        _pause = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        _connection = new GrpcPeerConnection(owner, peer, connection, _stop.Token);
        _calls = new PeerCalls(_connection, OnFailedAsync);
        _health = new PeerHealth(_connection);
        _probed = connection;
        _kind = peer.Kind;
        _wasKnown = _kind != RaftPeerKind.Unknown;
        _ordered = CreateQueue(owner);
        _unordered = CreateQueue(owner);
    }

    internal RaftPeer Peer => _connection.Peer;

    /// <summary>Gets whether the last probe went unanswered in the current term. Thread-safe.</summary>
    internal bool IsUnreachable => Volatile.Read(ref _unreachableInTerm) == _owner.Node.Term;

    /// <summary>Gets whether the link is backing off before reconnecting. Thread-safe.</summary>
    private bool IsPaused => Volatile.Read(ref _paused) > 0;

    /// <summary>Probes a member that has gone silent. Followers do not talk to each other, so silence counts only after traffic. Thread-safe.</summary>
    internal void OnTick()
    {
        if (_hasTraffic && Interlocked.Increment(ref _silentTicks) > FailoverBudget.ProbeAfterTicks)
        {
            _hasTraffic = false;
            Volatile.Write(ref _silentTicks, 0);
            _owner.Mailbox.Post(OnSilence);
        }
    }

    /// <summary>Called for each batch of messages from the member. Thread-safe.</summary>
    internal void OnReceived()
    {
        Volatile.Write(ref _silentTicks, 0);
        _hasTraffic = true;
        if (IsPaused)
        {
            _owner.Mailbox.Post(OnPeerActivity);
        }
    }

    /// <summary>Checks the connection, and replaces it if only a new one works.</summary>
    /// <returns>The response, or null if the member cannot be reached.</returns>
    internal async Task<Api.Ext.ProbeResponse?> ProbeAsync(bool probeBack = false)
    {
        // A snapshot can fill a slow link for minutes, and would start over on a new connection. Its chunks have their own timeout.
        TimeSpan redialAfter = _sending is null ? FailoverBudget.RedialAfter(_owner.Node.ElectionTimeout) : Timeout.InfiniteTimeSpan;
        ulong term = _owner.Node.Term;
        Api.Ext.ProbeResponse? response = await _probed.ProbeAsync(redialAfter, probeBack);
        Volatile.Write(ref _unreachableInTerm, response is null ? term : ulong.MaxValue);
        return response;
    }

    /// <summary>
    /// Cuts the backoff short when a message shows that the peer is running again. This is rate-limited in case connectivity is only
    /// one-way.
    /// </summary>
    private void OnPeerActivity()
    {
        DateTimeOffset now = _owner.Clock.Now;
        if (!_stop.IsCancellationRequested && now - _lastActivity >= RaftTransportLimits.MaxRetryDelay)
        {
            _lastActivity = now;
            using CancellationTokenSource pause = _pause;
            _pause = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            pause.Cancel();
        }
    }

    /// <summary>Enqueues a message, or drops it and returns false if the queue is full. Thread-safe.</summary>
    internal bool Add(in RaftMessage message)
    {
        if (message.Type == MessageType.MsgPreVote)
        {
            _owner.Mailbox.Post(CheckPreVoteSupport);
        }

        _hasTraffic = true;
        return (message.Type == MessageType.MsgApp ? _ordered : _unordered).TryAdd(message);
    }

    internal void Start()
    {
        _owner.Mailbox.Observe(RunAsync(_ordered, isOrdered: true));
        _owner.Mailbox.Observe(RunAsync(_unordered, isOrdered: false));
    }

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        _ordered.Wake();
        _unordered.Wake();
        await _connection.Connection.DisposeAsync();
    }

    /// <inheritdoc cref="PeerHealth.IsHealthyAsync"/>
    internal Task<bool?> IsHealthyAsync() => _health.IsHealthyAsync();

    /// <summary>
    /// Sends a snapshot, canceling any transfer in progress, which is now obsolete. Only the latest transfer's result is reported.
    /// </summary>
    internal void SendSnapshot(RaftMessage message, Func<Stream?> open) => _owner.Mailbox.Observe(SendSnapshotAsync(message, open));

    private async Task SendSnapshotAsync(RaftMessage message, Func<Stream?> open)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        CancellationTokenSource? before = _sending;
        _sending = stop;
        before?.Cancel();
        bool arrived = false;
        try
        {
            arrived = await SnapshotSender.SendAsync(_connection.Invoker, message, open, _owner, stop.Token);
            if (arrived)
            {
                ConsensusLog.SnapshotSent(_owner.Logger, Peer.NodeId, Peer.Address, message.Snapshot!.Index);
            }
        }
        catch (Exception e)
        {
            if (_sending == stop)
            {
                ConsensusLog.SnapshotSendFailed(_owner.Logger, Peer.NodeId, Peer.Address, e.Message);
            }
        }

        if (_sending == stop)
        {
            // Always report the result. Otherwise the core would wait forever before it sends anything else to this member.
            _sending = null;
            _owner.Node.ReportSnapshot(Peer.Id, arrived);
        }
    }

    private void OnSilence()
    {
        // A paused link is about to open a new connection anyway.
        if (_kind == RaftPeerKind.Native && !IsPaused)
        {
            _owner.Mailbox.Observe(ProbeAsync(probeBack: true));
        }

        if (_owner.Node.Leader == Peer.Id)
        {
            // An election may follow. It needs the connections between followers, which have been idle and may be closed or dead.
            _owner.ProbeVoters();
        }
    }

    private async Task RunAsync(PeerQueue queue, bool isOrdered)
    {
        bool redials = false;
        while (!_stop.IsCancellationRequested)
        {
            // Detect the peer's implementation without waiting for a message, because the tick interval depends on it.
            if (!redials && (_wasKnown || !isOrdered))
            {
                await queue.WaitAsync();
            }

            redials = false;

            if (_stop.IsCancellationRequested)
            {
                return;
            }

            try
            {
                await (
                    _kind switch
                    {
                        RaftPeerKind.Unknown => DetectKindAsync(),
                        RaftPeerKind.Native => PeerStream.SendAsync(_connection, queue),
                        _ => _calls.SendNextAsync(queue, isOrdered),
                    }
                );
            }
            catch (Exception e)
            {
                await OnFailedAsync(queue, e);

                // Without a leader, messages are seconds apart. A member that lost its disk must hear from this one sooner.
                redials = !isOrdered && _kind == RaftPeerKind.Native && _owner.Node.Leader == 0;
            }
        }
    }

    /// <summary>Detects which implementation the peer runs. Both queues share one request.</summary>
    private async Task DetectKindAsync()
    {
        if (_isDetecting)
        {
            await _owner.DelayAsync(RaftTransportLimits.RetryDelay, _stop.Token);
            return;
        }

        _isDetecting = true;
        try
        {
            var client = new Api.Ext.Peer.PeerClient(_connection.Invoker);
            Api.Ext.CapabilitiesResponse can = await client.CapabilitiesAsync(
                new Api.Ext.CapabilitiesRequest(),
                _connection.CreateCallOptions(RaftTransportLimits.SendTimeout)
            );
            SetKind(can.Features.Contains(RaftTransport.LinkFeature) ? RaftPeerKind.Native : RaftPeerKind.SwarmKit);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            SetKind(RaftPeerKind.SwarmKit);
        }
        finally
        {
            _isDetecting = false;
        }
    }

    private void SetKind(RaftPeerKind kind)
    {
        _kind = kind;
        _wasKnown = true;
        if (kind == RaftPeerKind.Native)
        {
            _owner.Node.ReportHealthy(Peer.Id, healthy: false);
        }

        _owner.Peers.SetKind(Peer.Id, kind);
    }

    /// <summary>
    /// Handles a failed stream or call. In-flight messages may be lost, and queued ones are dropped as stale. The Raft core resends what it
    /// needs.
    /// </summary>
    private async Task OnFailedAsync(PeerQueue queue, Exception error)
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        queue.Clear();
        _owner.Node.ReportUnreachable(Peer.Id);
        if (_kind == RaftPeerKind.SwarmKit || error is RpcException { StatusCode: StatusCode.Unimplemented })
        {
            // The peer may now be running a different implementation.
            _kind = RaftPeerKind.Unknown;
        }

        _connection.OnError(error);
        CheckHealth();

        // Back off: the peer may be offline for days, or its address may now belong to another cluster.
        _paused++;
        await _owner.DelayAsync(queue.Retry.Next(), _pause.Token);
        _paused--;
    }

    private static PeerQueue CreateQueue(RaftTransport owner) =>
        new(new ExponentialBackoff(owner.Mailbox.Time, RaftTransportLimits.RetryDelay, RaftTransportLimits.MaxRetryDelay));

    /// <summary>
    /// Checks the peer's health after a pre-vote. Very old versions silently ignore pre-votes, so the only symptom is a healthy peer that
    /// does not reply.
    /// </summary>
    private void CheckPreVoteSupport()
    {
        if (_kind != RaftPeerKind.Native)
        {
            CheckHealth();
        }
    }

    private void CheckHealth() => _health.Check(() => _kind == RaftPeerKind.Native);
}
