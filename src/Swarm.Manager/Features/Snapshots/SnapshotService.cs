// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Manager;

/// <summary>Serves <c>swarm.ext.v1.Snapshots</c> on the leader. Thread-safe.</summary>
internal sealed class SnapshotService(SnapshotContext context) : Snapshots.SnapshotsBase
{
    /// <summary>The most snapshots that users can keep of one workspace or volume.</summary>
    public const int MaxPerSource = 100;

    /// <summary>The most snapshots that users can keep in a cluster.</summary>
    public const int MaxSnapshots = 20_000;

    // For each sandbox that a sandbox-only client may have. Its snapshots outlive their sandboxes.
    private const int MaxPerClientSandbox = 10;
    private const int MaxOperations = 10_000;
    private const int PageSize = 2_000;

    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private StoreWriter Writer => context.Manager.Writer;

    /// <summary>Checks the limits on users' snapshots, counting those that are being taken. Concurrent calls can exceed them slightly.</summary>
    public static async Task RequireRoomAsync(StoreWriter writer, (string SandboxId, string Volume)[] sources, ClientInfo? client)
    {
        string? limit = await InspectAsync(writer, index => index switch
            {
                { UserCount: >= MaxSnapshots } => $"the cluster already has {MaxSnapshots} snapshots",
                _ when sources.Any(source => index.CountOfSource(source.SandboxId, source.Volume) >= MaxPerSource) =>
                    $"there are already {MaxPerSource} snapshots of this workspace or volume",
                _ when client is not null
                        && index.CountOfClient(client.Name) >= MaxPerClientSandbox * (long)client.Sandboxes.MaxSandboxes =>
                    $"client {client.Name} already has {MaxPerClientSandbox} snapshots for each sandbox that it may have",
                _ => null,
            });
        if (limit is not null)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"{limit}. Remove some first");
        }
    }

    public static Task<T> InspectAsync<T>(StoreWriter writer, Func<SnapshotIndex, T> read) =>
        writer.InspectAsync<SnapshotController, T>((controller, _) => read(controller?.Index ?? throw LeaderErrors.NotLeader()));

    public override async Task<DataOperation> StartOperation(DataOperationSpec request, ServerCallContext call)
    {
        StoreView state = await context.Manager.Group.ReadAsync(call.CancellationToken);
        string? owner = SandboxClientFilter.FindOwner(state, call);
        if (DataOperationRecords.Find(state, request.Id) is null)
        {
            // Temporary snapshots are exempt from the limits, so that a backup never fails for them.
            request.IsTemporary &= owner is null;
            (string, string)[] sources = request.SnapshotSandbox is { } sandbox
                ? [(sandbox.Id, "")]
                : [.. request.SnapshotVolumes?.Volumes.Select(static v => ("", v.Name)) ?? []];
            if (sources.Length > 0 && !request.IsTemporary)
            {
                await RequireRoomAsync(
                    Writer,
                    sources,
                    owner is null ? null : SandboxClientFilter.GetClient(state, call.GetCaller().NodeId)
                );
            }

            if (await InspectAsync(Writer, static index => index.OperationCount > MaxOperations))
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, "too many snapshots and moves were requested. Try again later");
            }

            await Writer.SubmitAsync("data.start", StartIfNew, call.CancellationToken);
        }

        return Require(Writer.Committed, request.Id, call).Status;

        void StartIfNew(IStoreTransaction tx)
        {
            if (DataOperationRecords.Find(tx, request.Id) is null)
            {
                OperationMachine.Start(tx, DataOperationPlanner.Plan(tx, request, owner, context));
            }
        }
    }

    public override async Task<DataOperation> PlanOperation(DataOperationSpec request, ServerCallContext call)
    {
        await context.Manager.Group.ReadAsync(call.CancellationToken);
        var discard = new SwarmException(SwarmErrorCode.Aborted, "this was a dry run");
        DataOperation? planned = null;
        try
        {
            await Writer.SubmitAsync("data.plan", Plan, call.CancellationToken);
        }
        catch (SwarmException e) when (e == discard)
        {
            // Throwing is how a transaction is rolled back.
        }

        return planned!;

        void Plan(IStoreTransaction tx)
        {
            planned = DataOperationPlanner.Plan(tx, request, owner: null, context).Status;
            throw discard;
        }
    }

    public override async Task<DataOperation> GetOperation(DataOperationReference request, ServerCallContext call)
    {
        DataOperation status = Require(await context.Manager.Group.ReadAsync(call.CancellationToken), request.Id, call).Status;
        await context.Manager.Nodes.RunAsync(WaitAsync, call.CancellationToken);
        return status;

        async Task WaitAsync(CancellationToken closed)
        {
            long started = context.Mailbox.Time.GetTimestamp();
            await context.UntilAsync(
                state =>
                {
                    status = Require(state, request.Id, call).Status;
                    return status.Step == Step.Finished || context.Mailbox.Time.GetElapsedTime(started) >= MaxWait;
                },
                closed
            );
            (status.DoneBytes, status.TotalBytes) = context.Progress.GetValueOrDefault(request.Id);
        }
    }

    public override async Task<DataOperation> CancelOperation(DataOperationReference request, ServerCallContext call)
    {
        var canceled = new SwarmException(SwarmErrorCode.Aborted, "the operation was canceled");
        await Writer.SubmitAsync(
            "data.cancel",
            tx => OperationMachine.Fail(tx, Require(tx, request.Id, call), canceled, context, mayRetry: false),
            call.CancellationToken
        );
        return Require(await context.Manager.Group.ReadAsync(call.CancellationToken), request.Id, call).Status;
    }

    public override async Task<ListSnapshotsResponse> ListSnapshots(ListSnapshotsRequest request, ServerCallContext call)
    {
        StoreView state = await context.Manager.Group.ReadAsync(call.CancellationToken);
        string? owner = SandboxClientFilter.FindOwner(state, call);
        string[]? ids = request.Id.Length > 0 ? [request.Id] : null;
        if (ids is null && request.SandboxId.Length + request.Volume.Length > 0)
        {
            // The index includes changes that are not committed yet.
            ids = await InspectAsync(Writer, index => index.OfSource(request.SandboxId, request.Volume));
            await Writer.SubmitAsync("snapshot.wait", static _ => { }, call.CancellationToken);
            state = Writer.Committed;
        }

        IEnumerable<SnapshotRecord?> found = ids?.Where(id => string.CompareOrdinal(id, request.PageToken) >= 0)
            .Select(id => SnapshotRecords.Find(state, id))
            ?? SnapshotRecords.ReadFrom(state, request.PageToken);
        SnapshotInfo[] page =
        [
            .. found
                .Where(snapshot =>
                    SnapshotRecords.IsVisible(snapshot, isNamed: request.Id.Length > 0) && SandboxOwners.MaySee(owner, snapshot.Info)
                )
                .Select(static snapshot => snapshot!.Info)
                .Take(PageSize + 1),
        ];
        return new ListSnapshotsResponse
        {
            Snapshots = { page.Take(PageSize) },
            NextPageToken = page.ElementAtOrDefault(PageSize)?.Id ?? "",
        };
    }

    public override async Task<RemoveSnapshotResponse> RemoveSnapshot(SnapshotReference request, ServerCallContext call)
    {
        RemoveSnapshotResponse? response = null;
        await Writer.SubmitAsync(
            "snapshot.remove",
            tx => response = Receipts.WriteOnce(tx, call, () => Remove(tx)),
            call.CancellationToken
        );
        return response!;

        RemoveSnapshotResponse Remove(IStoreTransaction tx)
        {
            SnapshotRecord? snapshot = SnapshotRecords.Find(tx, request.Id);
            if (
                !SnapshotRecords.IsVisible(snapshot, isNamed: true)
                || !SandboxOwners.MaySee(SandboxClientFilter.FindOwner(tx, call), snapshot.Info)
            )
            {
                return new RemoveSnapshotResponse();
            }

            if (snapshot.Info is { IsAutomatic: true, IsUndo: false })
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"snapshot '{request.Id}' is automatic. It protects a workspace or its volume, and is removed with it"
                );
            }

            if (snapshot.IsPart)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"snapshot '{request.Id}' is part of a workspace's snapshot, and is removed with that"
                );
            }

            SnapshotRecords.Remove(tx, request.Id);
            return new RemoveSnapshotResponse { Existed = true };
        }
    }

    public override Task ExportSnapshot(
        SnapshotReference request,
        IServerStreamWriter<SnapshotPart> responseStream,
        ServerCallContext call
    ) => RunAsync(call, closed => new SnapshotArchives(context).ExportAsync(request, responseStream, closed));

    public override async Task<SnapshotInfo> ImportSnapshot(IAsyncStreamReader<SnapshotPart> requestStream, ServerCallContext call)
    {
        SnapshotInfo? imported = null;
        await DataNodes.WaitForNewNodesAsync(Writer, context.Manager.Time, call.CancellationToken);
        await RunAsync(call, async closed => imported = await new SnapshotArchives(context).ImportAsync(requestStream, closed));
        return imported!;
    }

    public override Task MeasureData(MeasureDataRequest request, IServerStreamWriter<DataUsage> responseStream, ServerCallContext call) =>
        RunAsync(call, closed => DataMeasurement.RunAsync(context, request, responseStream, closed));

    private static DataOperationRecord Require(IStoreReader state, string id, ServerCallContext call) =>
        DataOperationRecords.Find(state, id) is { } operation
        && (SandboxClientFilter.FindOwner(state, call) ?? operation.Owner) == operation.Owner
            ? operation
            : throw new SwarmException(SwarmErrorCode.NotFound, "the operation does not exist. Its result may have expired");

    private async Task RunAsync(ServerCallContext call, Func<CancellationToken, Task> work)
    {
        await context.Manager.Group.ReadAsync(call.CancellationToken);
        await context.Manager.Nodes.RunAsync(work, call.CancellationToken);
    }
}
