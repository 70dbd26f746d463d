// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Networking;

/// <summary>A simulated node that holds a session with any manager and watches its networks.</summary>
/// <param name="nodeId">The node ID.</param>
/// <param name="host">The node's machine.</param>
/// <param name="connector">Connects to managers.</param>
/// <param name="firstManager">The number of the manager to try first.</param>
internal sealed class FollowingAgent(string nodeId, SimulatedHost host, IRpcConnector connector, int firstManager)
{
    private const int Managers = 3;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);
    private readonly Mailbox _mailbox = host.Create("agent");
    private string _session = "";

    public string NodeId => nodeId;

    public NetworkReceiver Networks { get; } = new();

    /// <summary>How long this node takes to apply a message.</summary>
    public TimeSpan ApplyTime { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>When each task arrived, in simulated time.</summary>
    public Dictionary<string, DateTimeOffset> Arrivals { get; } = [];

    public void Start() => _mailbox.Post(RunAsync);

    private async Task RunAsync()
    {
        for (int i = firstManager; ; i++)
        {
            try
            {
                await HoldSessionAsync($"host{1 + (i % Managers)}:4242");
            }
            catch (Exception e) when (e is RpcException or OperationCanceledException)
            {
                // The manager has crashed, or there is currently no leader.
            }

            await Task.Delay(RetryDelay, _mailbox.Time);
        }
    }

    private async Task HoldSessionAsync(string manager)
    {
        await using IRpcConnection connection = connector.Connect(manager, SwarmRoleNames.Manager);
        using var ended = new CancellationTokenSource();
        var dispatcher = new Dispatcher.DispatcherClient(connection.Invoker);
        var request = new SessionRequest
        {
            SessionId = _session,
            Description = new NodeDescription { Hostname = nodeId },
        };
        using AsyncServerStreamingCall<SessionMessage> session = dispatcher.Session(request, cancellationToken: ended.Token);
        if (!await session.ResponseStream.MoveNext(ended.Token))
        {
            return;
        }

        _session = session.ResponseStream.Current.SessionId;
        _ = GuardAsync(() => BeatAsync(dispatcher, ended.Token), ended);
        _ = GuardAsync(() => FollowAsync(new Api.Ext.Networks.NetworksClient(connection.Invoker), ended.Token), ended);
        try
        {
            while (await session.ResponseStream.MoveNext(ended.Token)) { }
        }
        finally
        {
            ended.Cancel();
        }
    }

    private static async Task GuardAsync(Func<Task> work, CancellationTokenSource ended)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException)
        {
            // The connection has closed.
        }

        if (!ended.IsCancellationRequested)
        {
            ended.Cancel();
        }
    }

    private async Task BeatAsync(Dispatcher.DispatcherClient dispatcher, CancellationToken cancellationToken)
    {
        while (true)
        {
            HeartbeatResponse response = await dispatcher.HeartbeatAsync(
                new HeartbeatRequest { SessionId = _session },
                cancellationToken: cancellationToken
            );
            await Task.Delay(response.Period.ToTimeSpan(), _mailbox.Time, cancellationToken);
        }
    }

    private async Task FollowAsync(Api.Ext.Networks.NetworksClient client, CancellationToken cancellationToken)
    {
        using AsyncDuplexStreamingCall<FollowNetworksRequest, NetworkChanges> call = client.Follow(cancellationToken: cancellationToken);
        Networks.StartStream();
        await call.RequestStream.WriteAsync(new FollowNetworksRequest { SessionId = _session }, cancellationToken);
        while (await call.ResponseStream.MoveNext(cancellationToken))
        {
            NetworkChanges message = call.ResponseStream.Current;
            DateTimeOffset now = _mailbox.Time.GetUtcNow();
            foreach (NetworkChange change in message.Changes.Where(static c => c.Task is not null))
            {
                Arrivals.TryAdd(change.Task.Id, now);
            }

            await Task.Delay(ApplyTime, _mailbox.Time, cancellationToken);
            Networks.Apply(message);
            await call.RequestStream.WriteAsync(new FollowNetworksRequest { Applied = message.Number }, cancellationToken);
        }
    }
}
