// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.SignalR;

/// <summary>
/// Publishes all of a hub's messages to one broadcast topic, from which each host delivers to its local connections. This type is
/// thread-safe.
/// </summary>
internal sealed partial class SwarmHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    // Requests for an unknown connection go unanswered, so they must time out. This is long enough to fail over to another relay.
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(4);

    private readonly ConcurrentDictionary<string, TaskCompletionSource<bool>> _confirmations = new(StringComparer.Ordinal);
    private readonly IBroadcastTopic<ReadOnlyMemory<byte>> _topic;
    private readonly IHubProtocol[] _protocols;
    private readonly LocalClients _clients;
    private readonly IDisposable _subscription;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly string _id;
    private readonly byte[] _idBytes;
    private long _lastNumber;

    public SwarmHubLifetimeManager(
        IClusterBroadcast broadcast,
        IHubProtocolResolver protocols,
        IOptions<HubOptions> ofAllHubs,
        IOptions<HubOptions<THub>> ofThisHub,
        IIdGenerator ids,
        IMailboxFactory mailboxes,
        ILoggerFactory loggers
    )
    {
        IList<string>? supported = ofThisHub.Value.SupportedProtocols ?? ofAllHubs.Value.SupportedProtocols;
        _protocols =
        [
            .. protocols.AllProtocols.Where(protocol => supported?.Contains(protocol.Name, StringComparer.OrdinalIgnoreCase) != false),
        ];
        _id = ids.NewId();
        _idBytes = Encoding.UTF8.GetBytes(_id);
        _time = mailboxes.Time;
        _logger = loggers.CreateLogger("Swarm.SignalR");
        _clients = new LocalClients(_logger);

        // Unlike FullName, Type.ToString() omits assembly versions.
        _topic = broadcast.GetBinaryTopic($"signalr/{typeof(THub)}");
        _subscription = _topic.Subscribe((data, _) => ReceiveAsync(data), _ => CheckInvocationsAsync());
    }

    public void Dispose() => _subscription.Dispose();

    public override Task OnConnectedAsync(HubConnectionContext connection)
    {
        _clients.Add(connection);
        return Task.CompletedTask;
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        _clients.Remove(connection.ConnectionId);
        EndInvocations(connection);
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(new(EnvelopeKind.ToAll, []), methodName, args);

    public override Task SendAllExceptAsync(
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default
    ) => SendAsync(new(EnvelopeKind.ToAll, []) { Excluded = WithoutNulls(excludedConnectionIds) }, methodName, args);

    public override Task SendConnectionAsync(
        string connectionId,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return _clients.Find(connectionId) is { } connection
            ? connection.WriteAsync(new InvocationMessage(methodName, args), cancellationToken).AsTask()
            : SendAsync(new(EnvelopeKind.ToConnections, [connectionId]), methodName, args);
    }

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken = default
    ) => SendAsync(new(EnvelopeKind.ToConnections, WithoutNulls(connectionIds)), methodName, args);

    public override Task SendGroupAsync(
        string groupName,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken = default
    ) => SendGroupExceptAsync(groupName, methodName, args, [], cancellationToken);

    public override Task SendGroupExceptAsync(
        string groupName,
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(groupName);
        return SendAsync(new(EnvelopeKind.ToGroups, [groupName]) { Excluded = WithoutNulls(excludedConnectionIds) }, methodName, args);
    }

    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken = default
    ) => SendAsync(new(EnvelopeKind.ToGroups, WithoutNulls(groupNames)), methodName, args);

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendUsersAsync([userId], methodName, args, cancellationToken);

    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken = default
    ) => SendAsync(new(EnvelopeKind.ToUsers, WithoutNulls(userIds)), methodName, args);

    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(EnvelopeKind.AddToGroup, connectionId, groupName, cancellationToken);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(EnvelopeKind.RemoveFromGroup, connectionId, groupName, cancellationToken);

    // A null name usually comes from an anonymous user and matches no connections.
    private static string[] WithoutNulls(IReadOnlyList<string> names) => names.Count == 0 ? [] : [.. names.OfType<string>()];

    private string CreateId() => $"{_id}-{Interlocked.Increment(ref _lastNumber)}";

    private SerializedMessage[] Serialize(HubMessage message) =>
        Array.ConvertAll(_protocols, protocol => new SerializedMessage(protocol.Name, protocol.GetMessageBytes(message)));

    private void Publish(Envelope envelope) => _topic.Publish(envelope.Write(_idBytes));

    private Task SendAsync(Envelope targets, string methodName, object?[] args)
    {
        Envelope envelope = targets with { Payloads = Serialize(new InvocationMessage(methodName, args)) };
        Task pause = _topic.PublishAsync(envelope.Write(_idBytes));
        _clients.Send(envelope);
        return pause;
    }

    private async Task ChangeGroupAsync(EnvelopeKind kind, string connectionId, string groupName, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        var change = new Envelope(kind, [connectionId, groupName]);

        // A connection can close at any time through no fault of the caller, so log instead of throwing.
        if (!_clients.TryChangeGroup(change) && !await SendAndWaitForAckAsync(change with { Id = CreateId() }, cancellationToken))
        {
            BackplaneLog.GroupNotChanged(_logger, groupName, connectionId);
        }
    }

    // Returns true if a host acknowledges the request before the timeout.
    private async Task<bool> SendAndWaitForAckAsync(Envelope request, CancellationToken cancellationToken)
    {
        var confirmed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = _time.CreateTimer(_ => confirmed.TrySetResult(false), null, ConfirmationTimeout, Timeout.InfiniteTimeSpan);
        _confirmations[request.Id] = confirmed;
        try
        {
            Publish(request);
            return await confirmed.Task.WaitAsync(cancellationToken);
        }
        finally
        {
            _confirmations.TryRemove(request.Id, out _);
        }
    }

    private void Confirm(Envelope request) => Publish(new Envelope(EnvelopeKind.Confirmation, []) { Id = request.Id });

    private Task ReceiveAsync(ReadOnlyMemory<byte> data)
    {
        Envelope? envelope = Envelope.Read(data, _idBytes);
        switch (envelope?.Kind)
        {
            case <= EnvelopeKind.ToUsers:
                _clients.Send(envelope);
                break;
            case EnvelopeKind.AddToGroup or EnvelopeKind.RemoveFromGroup when _clients.TryChangeGroup(envelope):
            case EnvelopeKind.Check when _invocations.ContainsKey(envelope.Targets[0]):
                Confirm(envelope);
                break;
            case EnvelopeKind.Confirmation:
                _confirmations.GetValueOrDefault(envelope.Id)?.TrySetResult(true);
                break;
            case EnvelopeKind.Invoke when _clients.Find(envelope.Targets[0]) is { } connection:
                InvokeForOtherHost(connection, envelope);
                break;
            case EnvelopeKind.Forget:
                _invocations.TryRemove(envelope.Id, out _);
                break;
            case EnvelopeKind.Result when _invocations.TryRemove(envelope.Id, out Invocation? invocation):
                invocation.Complete(ReadResult(envelope, invocation));
                break;
        }

        return Task.CompletedTask;
    }
}
