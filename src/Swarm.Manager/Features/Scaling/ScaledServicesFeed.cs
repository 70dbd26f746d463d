// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Streams the list of autoscaled services to nodes. Runs <see cref="ScaledServicesMachine"/>. Thread-safe.</summary>
internal sealed class ScaledServicesFeed : IStartable
{
    private readonly ScaledServicesMachine _machine = new();
    private readonly LeaderMachineRunner _runner;

    public ScaledServicesFeed(StoreWriter writer, Mailbox mailbox, ILogger? logger = null) =>
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger);

    public void Start() => _runner.Start();

    /// <summary>Serves the calling node until the token is canceled.</summary>
    public Task FollowAsync(
        FollowScaledServicesRequest request,
        IServerStreamWriter<ScaledServices> responses,
        ServerCallContext context,
        CancellationToken cancellationToken
    )
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.ServeAsync(responses, (stream, _) => _machine.Follow(stream, nodeId, request.HasScaledServices), cancellationToken);
    }

    public void Publish(ScaledServices? list) => _runner.Mailbox.Post(() => _runner.Step(_ => _machine.SetScaledServices(list)));

    public ValueTask DisposeAsync() => _runner.DisposeAsync();
}
