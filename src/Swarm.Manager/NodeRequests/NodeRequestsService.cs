// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that relays usage and image requests to nodes, backed by a deterministic state machine in its mailbox. Clients call
/// <see cref="UsageService"/> and <see cref="ImagesService"/> instead. Thread-safe.
/// </summary>
internal sealed partial class NodeRequestsService : NodeRequests.NodeRequestsBase, IAsyncDisposable, IStartable
{
    private readonly NodeRequestsMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private readonly ILogger _logger;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="options">The options, which the constructor validates.</param>
    /// <param name="mailbox">The mailbox the service runs in.</param>
    /// <param name="ids">Generates request IDs.</param>
    /// <param name="logger">An optional logger that records each image change a client requests.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    public NodeRequestsService(StoreWriter writer, NodeRequestOptions options, Mailbox mailbox, IIdGenerator ids, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _logger = logger ?? NullLogger.Instance;
        _machine = new NodeRequestsMachine(options, ids);
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, _logger, Execute);
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public override Task Follow(
        FollowNodeRequestsRequest request,
        IServerStreamWriter<NodeRequest> responseStream,
        ServerCallContext context
    ) => FollowAsync(request, responseStream, context, context.CancellationToken);

    /// <summary>Streams requests to a node until the token is canceled.</summary>
    public Task FollowAsync(
        FollowNodeRequestsRequest request,
        IServerStreamWriter<NodeRequest> responses,
        ServerCallContext context,
        CancellationToken cancellationToken
    )
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.ServeAsync(
            responses,
            (stream, now) => _machine.Follow(stream, nodeId, now, request.HasScaledServices),
            cancellationToken
        );
    }

    public override async Task<ReportUsageResponse> ReportUsage(ReportUsageRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return await _runner.Mailbox.InvokeAsync(() =>
            _runner.Step(now =>
            {
                _machine.ReportUsage(nodeId, request.Tasks, now, request.Machine);
                return new ReportUsageResponse();
            })
        );
    }

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    internal void SetScaledServices(ScaledServices? list) =>
        _runner.Mailbox.Post(() => _runner.Step(_ => _machine.SetScaledServices(list)));

    internal Task ReadUsageAsync(ReadUsageRequest request, IServerStreamWriter<UsageReport> writer, CancellationToken cancellationToken) =>
        _runner.ServeAsync(writer, (stream, now) => _machine.ReadUsage(stream, request, now), cancellationToken);

    private void Execute(MachineOutput output)
    {
        (string id, SwarmException reason) = (ImageCallFailure)output;
        _images.GetValueOrDefault(id)?.Fail(reason);
    }
}

/// <summary>The gRPC service that loads, pulls, lists and removes images on nodes. Thread-safe.</summary>
/// <param name="requests">Relays client requests to nodes.</param>
internal sealed class ImagesService(NodeRequestsService requests) : Images.ImagesBase
{
    public override Task Load(
        IAsyncStreamReader<LoadImagesRequest> requestStream,
        IServerStreamWriter<NodeImagesResult> responseStream,
        ServerCallContext context
    ) => requests.LoadImagesAsync(requestStream, responseStream, context);

    public override Task List(ListImagesRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        requests.ListImagesAsync(request, responseStream, context.CancellationToken);

    public override Task Remove(
        RemoveImageRequest request,
        IServerStreamWriter<NodeImagesResult> responseStream,
        ServerCallContext context
    ) => requests.RemoveImageAsync(request, responseStream, context);

    public override Task Pull(PullImageRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        requests.PullImageAsync(request, responseStream, context);
}

/// <summary>The gRPC service that reports task CPU and memory usage. Thread-safe.</summary>
/// <param name="requests">Collects usage samples from nodes.</param>
internal sealed class UsageService(NodeRequestsService requests) : Usage.UsageBase
{
    public override Task Read(ReadUsageRequest request, IServerStreamWriter<UsageReport> responseStream, ServerCallContext context) =>
        requests.ReadUsageAsync(request, responseStream, context.CancellationToken);
}
