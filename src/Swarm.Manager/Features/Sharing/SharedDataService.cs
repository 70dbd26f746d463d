// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that delivers <see cref="SharedObjects"/> to hosts through long polling. Runs on every manager. Thread-safe.
/// </summary>
internal sealed class SharedDataService(StoreWriter writer, Func<CancellationToken, Task<StoreView>> read, TimeProvider time)
    : SharedData.SharedDataBase
{
    // Bounds each poll, so that the host's next call detects a manager that has lost quorum.
    private static readonly TimeSpan PollTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(2);

    public override async Task Read(
        ReadSharedDataRequest request,
        IServerStreamWriter<SharedDataCopy> responseStream,
        ServerCallContext context
    )
    {
        SharedDataCopy copy = await ReadCurrentAsync(request, context.CancellationToken)
            ?? ReadWithoutQuorum(request, context.GetCaller().NodeId);
        if (copy.Version == request.KnownVersion)
        {
            copy = await WaitForChangeAsync(request, context.CancellationToken);
        }

        await responseStream.WriteAsync(copy);
    }

    private static SharedDataCopy Select(IStoreReader state, ReadSharedDataRequest request) =>
        request.Config.Length == 0 ? SharedObjects.GetKeys(state) : SharedObjects.GetConfig(state, request.Config);

    // Returns null if there is no quorum.
    private async Task<SharedDataCopy?> ReadCurrentAsync(ReadSharedDataRequest request, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(QuorumTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            return Select(await read(end.Token), request);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    // The local state may be stale, so it must not overwrite a host's existing copy, and an empty result can't be trusted. A caller
    // that it lacks may be reserved or removed.
    private SharedDataCopy ReadWithoutQuorum(ReadSharedDataRequest request, string nodeId) =>
        request.KnownVersion.Length == 0
        && writer.Committed.Get<Node>(nodeId) is not null
        && Select(writer.Committed, request) is { Items.Count: > 0 } earlier
            ? earlier
            : throw new SwarmException(SwarmErrorCode.Unavailable, "the manager cannot reach a quorum. Start the other managers");

    private async Task<SharedDataCopy> WaitForChangeAsync(ReadSharedDataRequest request, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(PollTime, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        using FeedReader feed = writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, [ObjectKind.Secret, ObjectKind.Config]);
        try
        {
            while (await feed.WaitAsync(end.Token) && feed.TryRead(out _))
            {
                SharedDataCopy copy = Select(writer.Committed, request);
                if (copy.Version != request.KnownVersion)
                {
                    return copy;
                }
            }
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            return new SharedDataCopy { Version = request.KnownVersion };
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, "the manager is stopping. Try another manager");
    }
}
