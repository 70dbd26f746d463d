// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that requests and receives logs from nodes, backed by a deterministic state machine in its mailbox. Readers use
/// <see cref="LogsService"/> instead. Thread-safe.
/// </summary>
internal sealed class LogBrokerService : LogBroker.LogBrokerBase, IAsyncDisposable, IStartable
{
    private readonly LogBrokerMachine _machine;
    private readonly LeaderMachineRunner _runner;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="options">The options, which the constructor validates.</param>
    /// <param name="mailbox">The mailbox the service runs in.</param>
    /// <param name="ids">Generates subscription IDs.</param>
    /// <param name="logger">An optional logger for errors.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    public LogBrokerService(StoreWriter writer, LogBrokerOptions options, Mailbox mailbox, IIdGenerator ids, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _machine = new LogBrokerMachine(options, ids);
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger);
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public override Task ListenSubscriptions(
        ListenSubscriptionsRequest request,
        IServerStreamWriter<SubscriptionMessage> responseStream,
        ServerCallContext context
    )
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.ServeAsync(responseStream, (stream, _) => _machine.Listen(stream, nodeId), context.CancellationToken);
    }

    public override Task<PublishLogsResponse> PublishLogs(IAsyncStreamReader<PublishLogsMessage> requestStream, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.Mailbox.RunAsync(async () =>
        {
            long number = _runner.NextNumber();
            try
            {
                while (await requestStream.MoveNext(context.CancellationToken))
                {
                    await PublishAsync(number, nodeId, requestStream.Current, context.CancellationToken);
                }
            }
            finally
            {
                _runner.Step(now => _machine.OnPublisherClosed(number, nodeId, now));
            }

            return new PublishLogsResponse();
        });
    }

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    internal Task SubscribeAsync(SubscribeLogsRequest request, IServerStreamWriter<SubscribeLogsMessage> writer, ServerCallContext context)
    {
        bool acceptsBlocks = context.RequestHeaders?.Get(LogBlocks.Header) is not null;
        return _runner.ServeAsync(
            writer,
            (stream, now) => _machine.Subscribe(stream, request.Selector, request.Options, now, acceptsBlocks),
            context.CancellationToken
        );
    }

    private async Task PublishAsync(long number, string nodeId, PublishLogsMessage message, CancellationToken cancellationToken)
    {
        while (!_runner.Step(now => _machine.Publish(number, nodeId, message, now)))
        {
            // No messages are read while waiting, which applies backpressure to the node.
            await _runner.WaitForResponseAsync<object>(number, input: null, cancellationToken);
        }
    }
}

/// <summary>The gRPC service that returns the logs of tasks on any node. Thread-safe.</summary>
/// <param name="broker">Forwards the log lines from the nodes.</param>
internal sealed class LogsService(LogBrokerService broker) : Logs.LogsBase
{
    public override async Task SubscribeLogs(
        SubscribeLogsRequest request,
        IServerStreamWriter<SubscribeLogsMessage> responseStream,
        ServerCallContext context
    )
    {
        // Until its first message, a stream fails over to a new leader silently, so a tail would miss lines logged during the election. An
        // empty message prevents that.
        if (request.Options is { Follow: true, Tail: < 0 })
        {
            await responseStream.WriteAsync(new SubscribeLogsMessage(), CancellationToken.None);
        }

        await broker.SubscribeAsync(request, responseStream, context);
    }
}
