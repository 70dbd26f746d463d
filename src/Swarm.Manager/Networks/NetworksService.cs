// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that tells each node about the tasks, services and other nodes on its networks, backed by a deterministic state machine
/// in its mailbox. Not used by Docker Engines. Thread-safe.
/// </summary>
internal sealed class NetworksService : IAsyncDisposable, IStartable
{
    /// <summary>This feature's name in a manager's feature list.</summary>
    public const string Feature = "networks";

    private readonly DispatcherService _dispatcher;
    private readonly NetworksMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private int _subscribedNodes;
    private long _changesSent;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="dispatcher">The dispatcher, used to validate node sessions.</param>
    /// <param name="options">The options, which the constructor validates.</param>
    /// <param name="mailbox">The mailbox the service runs in.</param>
    /// <param name="logger">An optional logger for errors.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    public NetworksService(
        StoreWriter writer,
        DispatcherService dispatcher,
        NetworkStreamOptions options,
        Mailbox mailbox,
        ILogger? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _dispatcher = dispatcher;
        _machine = new NetworksMachine(options);
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger) { AfterStep = UpdateStatistics };
    }

    public int FollowingNodes => Volatile.Read(ref _subscribedNodes);

    public long ChangesSent => Volatile.Read(ref _changesSent);

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public ServerServiceDefinition Bind() =>
        ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(NetworkMethods.Follow, (requests, responses, context) =>
                FollowAsync(requests, responses, context, context.CancellationToken)
            )
            .Build();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    /// <summary>Streams network updates to a node until the token is canceled.</summary>
    public async Task FollowAsync(
        IAsyncStreamReader<FollowNetworksRequest> requests,
        IServerStreamWriter<EncodedNetworkChanges> responses,
        ServerCallContext context,
        CancellationToken cancellationToken
    )
    {
        string nodeId = context.GetCaller().NodeId;
        if (!await requests.MoveNext(cancellationToken))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the first request must contain the session ID");
        }

        FollowNetworksRequest first = requests.Current;

        // The leader cannot validate sessions held by other managers. Either way, the certificate authenticates the caller.
        if (!ForwardedIdentity.IsForwarded(context.RequestHeaders))
        {
            await _dispatcher.CheckSessionAsync(nodeId, first.SessionId);
        }

        await _runner.ServeAsync(
            responses,
            (stream, now) =>
            {
                _machine.Open(stream, nodeId, now);
                _machine.SetStopping(nodeId, first.StoppingTasks, now);
                _runner.StartReading(stream, requests, (request, time) => OnRequest(stream, nodeId, request, time), cancellationToken);
            },
            cancellationToken
        );
    }

    private void OnRequest(long stream, string nodeId, FollowNetworksRequest request, DateTimeOffset now)
    {
        if (request.SessionId.Length > 0)
        {
            _machine.SetStopping(nodeId, request.StoppingTasks, now);
        }
        else
        {
            _machine.OnApplied(stream, request.Applied, now);
        }
    }

    private void UpdateStatistics()
    {
        Volatile.Write(ref _subscribedNodes, _machine.SubscribedNodes);
        Volatile.Write(ref _changesSent, _machine.ChangesSent);
    }
}

/// <summary>
/// Defines the <c>swarm.ext.v1.Networks</c> gRPC methods with pre-encoded responses, so that a change is encoded once for all nodes and
/// forwarding managers need not decode it.
/// </summary>
internal static class NetworkMethods
{
    public static readonly Method<FollowNetworksRequest, EncodedNetworkChanges> Follow = new(
        MethodType.DuplexStreaming,
        "swarm.ext.v1.Networks",
        "Follow",
        Marshal(FollowNetworksRequest.Parser),
        Marshal(EncodedNetworkChanges.Parser)
    );

    private static Marshaller<T> Marshal<T>(MessageParser<T> parser)
        where T : IMessage<T> =>
        new(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context => parser.ParseFrom(context.PayloadAsReadOnlySequence())
        );
}
