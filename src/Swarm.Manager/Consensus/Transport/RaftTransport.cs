// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Raft;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Sends Raft messages to other managers, using long-lived streams for native peers and one call per message for SwarmKit. All queues are
/// bounded, and a slow or stopped peer does not affect the others. This type is thread-safe.
/// </summary>
internal sealed class RaftTransport : IRaftTransport, IAsyncDisposable
{
    /// <summary>The feature name that a member advertises if it supports this transport's streams.</summary>
    public const string LinkFeature = "raft-link";

    // A removed member usually finds out and stops within seconds, though it may be restarted later.
    private static readonly TimeSpan RemovalTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(30);

    private readonly IRpcConnector _connector;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, GrpcPeerLink> _links = [];

    // First and last message times for removed members that are still sending.
    private readonly Dictionary<ulong, (DateTimeOffset First, DateTimeOffset Last)> _removed = [];
    private RaftNode? _node;
    private bool _stopped;

    /// <summary>Creates a transport. Call <see cref="Attach"/> before the first message.</summary>
    /// <param name="peers">Finds the members.</param>
    /// <param name="connector">Opens connections with this manager's certificate.</param>
    /// <param name="mailbox">The mailbox that runs the transport and provides the clock.</param>
    /// <param name="disk">
    /// The mailbox that reads snapshot chunks. Use a separate one so that a slow disk does not delay other messages.
    /// </param>
    /// <param name="logger">The logger, or null to disable logging.</param>
    public RaftTransport(IRaftPeerResolver peers, IRpcConnector connector, Mailbox mailbox, Mailbox disk, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(peers);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailbox);
        ArgumentNullException.ThrowIfNull(disk);
        Peers = peers;
        Mailbox = mailbox;
        Clock = new MonotonicClock(mailbox.Time);
        Disk = disk;
        _connector = connector;
        Logger = logger ?? NullLogger.Instance;
    }

    internal IRaftPeerResolver Peers { get; }

    /// <summary>Gets or sets the features that this member announces. Set it before the Raft node starts.</summary>
    internal PeerFeatures Features { get; set; } = new([]);

    internal Mailbox Mailbox { get; }

    internal MonotonicClock Clock { get; }

    internal Mailbox Disk { get; }

    internal ILogger Logger { get; }

    internal RaftNode Node => _node ?? throw new InvalidOperationException("Call Attach before the transport is used.");

    /// <summary>Attaches the transport to the local Raft node.</summary>
    /// <param name="node">The node that receives delivery reports.</param>
    public void Attach(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node;
    }

    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages)
        {
            // Proposals are not forwarded, because a leader prepares its entries itself.
            if (message.Type != MessageType.MsgProp && (Link(message.To) is not { } link || !link.Add(message)))
            {
                Node.ReportUnreachable(message.To);
            }
        }
    }

    public void SendSnapshot(RaftMessage message, Func<Stream?> open)
    {
        if (Link(message.To) is { } link)
        {
            Mailbox.Post(() => link.SendSnapshot(message, open));
        }
        else
        {
            Node.ReportSnapshot(message.To, arrived: false);
        }
    }

    public void OnTick()
    {
        lock (_gate)
        {
            foreach (GrpcPeerLink link in _links.Values)
            {
                link.OnTick();
            }
        }
    }

    /// <summary>Asks a member whether its Raft service is healthy.</summary>
    /// <returns>False if the service is unhealthy, the request times out or the member is unknown.</returns>
    public Task<bool> IsHealthyAsync(ulong id) =>
        Link(id) is { } link ? Mailbox.RunAsync(async () => await link.IsHealthyAsync() == true) : Task.FromResult(false);

    /// <summary>
    /// Checks whether a member's process appears to have exited, meaning that its health check fails outright rather than timing out.
    /// </summary>
    /// <returns>False if the member is healthy, suspended, unresponsive or unknown.</returns>
    public Task<bool> HasExitedAsync(ulong id) =>
        Link(id) is { } link ? Mailbox.RunAsync(async () => await link.IsHealthyAsync() == false) : Task.FromResult(false);

    /// <summary>
    /// Closes connections to members that were removed or changed address. Call this after every membership change. New connections are
    /// opened on demand.
    /// </summary>
    public void PeersChanged()
    {
        lock (_gate)
        {
            foreach ((ulong id, GrpcPeerLink link) in _links.ToArray())
            {
                if (Peers.Find(id) is not { } peer || peer.Address != link.Peer.Address)
                {
                    _links.Remove(id);
                    Stop(link);

                    // Any queued messages are lost.
                    _node?.ReportUnreachable(id);
                }
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        GrpcPeerLink[] links;
        lock (_gate)
        {
            _stopped = true;
            links = [.. _links.Values];
            _links.Clear();
        }

        foreach (GrpcPeerLink link in links)
        {
            await Mailbox.RunAsync(() => link.DisposeAsync().AsTask());
        }
    }

    /// <summary>
    /// Tracks messages from a removed member. One that keeps sending belongs to another cluster with the same certificates, which happens
    /// when old managers restart after a new cluster was forced.
    /// </summary>
    internal void OnRemovedMember(ulong id, string nodeId)
    {
        DateTimeOffset now = Clock.Now;
        lock (_gate)
        {
            (DateTimeOffset first, DateTimeOffset last) = _removed.GetValueOrDefault(id, (now, now));
            first = now - last > MaxSilence ? now : first;
            bool isNews = now - first >= RemovalTime && last - first < RemovalTime;
            _removed[id] = (first, now);
            if (!isNews)
            {
                return;
            }
        }

        ConsensusLog.SplitBrainDetected(Logger, nodeId);
    }

    /// <summary>Called for each batch of messages from a member. Thread-safe.</summary>
    internal void OnReceived(ulong from) => FindLink(from)?.OnReceived();

    /// <summary>Gets whether the last probe of a member went unanswered.</summary>
    internal bool IsUnreachable(ulong id) => FindLink(id) is { IsUnreachable: true };

    /// <summary>Probes the connection to a member, and replaces it if only a new one works.</summary>
    /// <returns>The response, or null if the member is unknown or cannot be reached.</returns>
    internal Task<Api.Ext.ProbeResponse?> ProbeAsync(ulong id) =>
        id != Node.Id && Link(id) is { } link ? Mailbox.RunAsync(() => link.ProbeAsync()) : Task.FromResult<Api.Ext.ProbeResponse?>(null);

    internal void ProbeVoters()
    {
        foreach (ulong voter in Node.Members.Voters)
        {
            Mailbox.Observe(ProbeAsync(voter));
        }
    }

    internal async Task DelayAsync(TimeSpan pause, CancellationToken stop)
    {
        try
        {
            await Task.Delay(pause, Mailbox.Time, stop);
        }
        catch (OperationCanceledException)
        {
            // The caller checks for cancellation.
        }
    }

    private GrpcPeerLink? FindLink(ulong id)
    {
        lock (_gate)
        {
            return _links.GetValueOrDefault(id);
        }
    }

    private GrpcPeerLink? Link(ulong id)
    {
        lock (_gate)
        {
            if (_links.TryGetValue(id, out GrpcPeerLink? link))
            {
                return link;
            }

            if (_stopped || Peers.Find(id) is not { } peer)
            {
                return null;
            }

            try
            {
                link = new GrpcPeerLink(
                    this,
                    peer,
                    new ProbedConnection(() => _connector.Connect(peer.Address, SwarmRoleNames.Manager), Mailbox)
                );
            }
            catch (SwarmException)
            {
                // Treat the member as unreachable until it has a valid address.
                return null;
            }

            _links.Add(id, link);
            Mailbox.Post(link.Start);
            return link;
        }
    }

    private void Stop(GrpcPeerLink link) => Mailbox.Post(async () => await link.DisposeAsync());
}
