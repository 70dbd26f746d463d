// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Obtains pipes to nodes without the leader. A node's pipes are interchangeable until they carry a request, so it is safe to ask on
/// several paths and keep the first. Runs only in its mailbox, except where noted.
/// </summary>
internal sealed class NodeSwitchboard(Func<IEnumerable<string>> getOtherManagers, IRpcConnector connector, Mailbox mailbox)
    : IAsyncDisposable
{
    private const int MaxRoutes = 16_384;
    private static readonly TimeSpan HedgeDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReachTimeout = TimeSpan.FromSeconds(8);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<string, Listener> _listeners = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<Search>> _searches = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, IRpcConnection> _connections = new(StringComparer.Ordinal);

    // The manager through which each node was last reached.
    private readonly Dictionary<string, string> _routes = new(StringComparer.Ordinal);

    public Mailbox Mailbox => mailbox;

    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Gets what listening nodes are told about gateways, or null if it is not known yet.</summary>
    public GatewayAccess? Access { get; private set; }

    /// <summary>Gets whether this manager is stopping, and leaves new streams to the others.</summary>
    public bool IsDraining { get; private set; }

    /// <summary>Gets whether a node never dials, because it runs Docker in swarm mode, SwarmKit or an older version.</summary>
    public static bool IsUnsupported(NodeDescription? description) =>
        description?.Engine is { } engine && !engine.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.Supervision));

    /// <summary>Runs work in the mailbox, with a token that <see cref="Stop"/> also cancels. Can be called from any thread.</summary>
    public Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken) =>
        mailbox.RunAsync(async () =>
        {
            using var closed = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
            closed.Token.ThrowIfCancellationRequested();
            await work(closed.Token);
        });

    /// <summary>Aborts all streams and rejects new ones. Can be called from any thread.</summary>
    public void Stop() => mailbox.Post(() => _stopping.Cancel());

    public void Announce(GatewayAccess access)
    {
        Access = access;
        _listeners.Values.ToList().ForEach(static listener => listener.Wake());
    }

    /// <summary>Sends the listening nodes to other managers, if there are any.</summary>
    public void BeginDrain()
    {
        IsDraining = getOtherManagers().Any();
        _listeners.Values.ToList().ForEach(static listener => listener.Wake());
    }

    /// <summary>Tells a node when to dial, until it disconnects or listens again.</summary>
    public async Task ListenAsync(string nodeId, IAsyncStreamWriter<TaskDial> dials, CancellationToken cancellationToken)
    {
        _listeners.GetValueOrDefault(nodeId)?.Wake();
        var listener = new Listener { PendingDials = _searches.GetValueOrDefault(nodeId)?.Count ?? 0 };
        _listeners[nodeId] = listener;
        using CancellationTokenRegistration registration = cancellationToken.Register(() => mailbox.Post(listener.Wake));
        try
        {
            GatewayAccess? sent = null;
            while (IsCurrent() && !cancellationToken.IsCancellationRequested && !(IsDraining && !_searches.ContainsKey(nodeId)))
            {
                var dial = new TaskDial { Count = (uint)listener.PendingDials, Access = ReferenceEquals(Access, sent) ? null : Access };
                sent = Access;
                Task woken = listener.Reset();
                await dials.WriteAsync(dial, CancellationToken.None);
                await woken;
            }
        }
        finally
        {
            if (IsCurrent())
            {
                _listeners.Remove(nodeId);
            }
        }

        bool IsCurrent() => _listeners.GetValueOrDefault(nodeId) == listener;
    }

    /// <summary>Hands a node's new pipe to the caller that has waited longest. Returns false if nobody needs it.</summary>
    public bool TryOffer(string nodeId, NodePipe pipe) =>
        _searches.TryGetValue(nodeId, out List<Search>? searches) && searches.Exists(search => search.Found.TrySetResult(pipe));

    /// <summary>Gets a pipe to a node, or null if the node does not dial in time.</summary>
    public async Task<NodePipe?> ReachAsync(string nodeId, bool askOthers, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var search = new Search(nodeId, askOthers);
        _searches.TryAdd(nodeId, []);
        _searches[nodeId].Add(search);
        using CancellationTokenRegistration registration = cancellationToken.Register(() => search.Found.TrySetCanceled(cancellationToken));
        using ITimer timeout = After(ReachTimeout, () => search.Found.TrySetResult(null));
        using ITimer hedge = After(HedgeDelay, () => AskAllManagers(search));
        try
        {
            if (_listeners.TryGetValue(nodeId, out Listener? listener))
            {
                listener.RequestDial();
            }
            else if (askOthers && _routes.TryGetValue(nodeId, out string? manager))
            {
                mailbox.Observe(AskAsync(manager, search));
            }
            else
            {
                AskAllManagers(search);
            }

            return await search.Found.Task;
        }
        finally
        {
            _searches[nodeId].Remove(search);
            if (_searches[nodeId].Count == 0)
            {
                _searches.Remove(nodeId);
            }

            search.Calls.Values.ToList().ForEach(static call => call.Dispose());
        }
    }

    public async ValueTask DisposeAsync()
    {
        Stop();
        await mailbox.RunAsync(DisconnectAsync);
    }

    private async Task DisconnectAsync()
    {
        foreach (IRpcConnection connection in _connections.Values.ToList())
        {
            await connection.DisposeAsync();
        }
    }

    private ITimer After(TimeSpan delay, Action action) =>
        mailbox.Time.CreateTimer(_ => mailbox.Post(action), null, delay, Timeout.InfiniteTimeSpan);

    private void AskAllManagers(Search search)
    {
        if (search.Found.Task.IsCompleted)
        {
            return;
        }

        _listeners.GetValueOrDefault(search.NodeId)?.RequestDial();
        foreach (string manager in getOtherManagers().Where(manager => search.AsksOthers && !search.Calls.ContainsKey(manager)))
        {
            mailbox.Observe(AskAsync(manager, search));
        }
    }

    private async Task AskAsync(string manager, Search search)
    {
        AsyncDuplexStreamingCall<TaskFrame, TaskFrame>? call = null;
        try
        {
            call = new TaskStreams.TaskStreamsClient(Connect(manager)).Relay();
            search.Calls.Add(manager, call);
            await call.RequestStream.WriteAsync(new TaskFrame { NodeId = search.NodeId });
            if (
                await call.ResponseStream.MoveNext(CancellationToken.None)
                && search.Found.TrySetResult(new NodePipe(call.ResponseStream, call.RequestStream, call.Dispose))
            )
            {
                call = null;
                if (_routes.Count >= MaxRoutes)
                {
                    _routes.Clear();
                }

                _routes[search.NodeId] = manager;
            }
        }
        catch (Exception)
        {
            // Another path may work. If none does, the caller reports the node as unreachable.
        }

        search.Calls.Remove(manager);
        call?.Dispose();
    }

    private CallInvoker Connect(string manager)
    {
        if (!_connections.TryGetValue(manager, out IRpcConnection? connection))
        {
            foreach (string former in _connections.Keys.Except(getOtherManagers()).ToList())
            {
                mailbox.Observe(_connections[former].DisposeAsync().AsTask());
                _connections.Remove(former);
            }

            connection = connector.Connect(manager, SwarmRoleNames.Manager);
            _connections.Add(manager, connection);
        }

        return connection.Invoker;
    }

    private sealed class Search(string nodeId, bool asksOthers)
    {
        public string NodeId => nodeId;

        public bool AsksOthers => asksOthers;

        public TaskCompletionSource<NodePipe?> Found { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Gets the unanswered calls, by manager address.</summary>
        public SortedDictionary<string, IDisposable> Calls { get; } = new(StringComparer.Ordinal);
    }

    private sealed class Listener
    {
        private TaskCompletionSource? _woken;

        /// <summary>Gets or sets the number of dials that the node has not been told about.</summary>
        public int PendingDials { get; set; }

        public void RequestDial()
        {
            PendingDials++;
            Wake();
        }

        public void Wake() => _woken?.TrySetResult();

        public Task Reset()
        {
            PendingDials = 0;
            _woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _woken.Task;
        }
    }
}
