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
    private const int PageSize = 2_000;

    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private StoreWriter Writer => context.Manager.Writer;

    /// <summary>Checks the limits on snapshots, counting those that are being taken. Concurrent calls can exceed them slightly.</summary>
    public static void RequireRoom(IStoreReader state, IEnumerable<string> sources, ClientInfo? client)
    {
        SnapshotInfo[] kept =
        [
            .. SnapshotRecords.ReadAll(state).Where(static s => !s.IsImage && !s.Info.IsAutomatic).Select(static s => s.Info),
            .. from operation in state.ResourcesByKind(DataOperationRecords.Kind).Select(DataOperationRecords.Read)
            where operation.Status is { Step: < Step.Cleaning, Spec.SnapshotSandbox: not null }
            select new SnapshotInfo { SandboxId = operation.Status.Spec.SnapshotSandbox.Id },
        ];
        string? limit = kept switch
        {
            { Length: >= MaxSnapshots } => $"the cluster already has {MaxSnapshots} snapshots",
            _ when sources.Any(source => kept.Count(s => s.SandboxId + s.Volume == source) >= MaxPerSource) =>
                $"there are already {MaxPerSource} snapshots of this workspace or volume",
            _ when client is not null
                    && kept.Count(s => SandboxOwners.MaySee(client.Name, s)) >= MaxPerClientSandbox * (long)client.Sandboxes.MaxSandboxes =>
                $"client {client.Name} already has {MaxPerClientSandbox} snapshots for each sandbox that it may have",
            _ => null,
        };
        if (limit is not null)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"{limit}. Remove some first");
        }
    }

    public override async Task<DataOperation> StartOperation(DataOperationSpec request, ServerCallContext call)
    {
        StoreView state = await context.Manager.Group.ReadAsync(call.CancellationToken);
        string? owner = SandboxClientFilter.FindOwner(state, call);
        if (DataOperationRecords.Find(state, request.Id) is null)
        {
            string[] sources = request.SnapshotSandbox is { } sandbox
                ? [sandbox.Id]
                : [.. request.SnapshotVolumes?.Volumes.Select(static v => v.Name) ?? []];
            if (sources.Length > 0)
            {
                RequireRoom(state, sources, owner is null ? null : SandboxClientFilter.GetClient(state, call.GetCaller().NodeId));
            }

            await Writer.SubmitAsync("data.start", StartIfNew, call.CancellationToken);
        }

        return Require(Writer.Committed, request.Id, call).Status;

        void StartIfNew(IStoreTransaction tx)
        {
            if (DataOperationRecords.Find(tx, request.Id) is null)
            {
                DataOperationPlanner.Start(tx, request, owner ?? "", context, isRecovery: false);
            }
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
            tx => DataOperationRecords.Fail(tx, Require(tx, request.Id, call), canceled),
            call.CancellationToken
        );
        return Require(await context.Manager.Group.ReadAsync(call.CancellationToken), request.Id, call).Status;
    }

    public override async Task<ListSnapshotsResponse> ListSnapshots(ListSnapshotsRequest request, ServerCallContext call)
    {
        StoreView state = await context.Manager.Group.ReadAsync(call.CancellationToken);
        string? owner = SandboxClientFilter.FindOwner(state, call);
        HashSet<string> transient = [.. SnapshotSweeper.GetTransient(state)];
        IEnumerable<SnapshotRecord> all =
            request.Id.Length > 0
                ? new[] { SnapshotRecords.Find(state, request.Id) }.OfType<SnapshotRecord>()
                : SnapshotRecords.ReadAll(state);
        SnapshotInfo[] page =
        [
            .. (
                from snapshot in all
                where !snapshot.IsImage
                let info = snapshot.Info
                where SandboxOwners.MaySee(owner, info) && !(info.IsAutomatic && transient.Contains(info.Id))
                where request.SandboxId.Length == 0 || request.SandboxId == info.SandboxId
                where request.Volume.Length == 0 || request.Volume == info.Volume
                where string.CompareOrdinal(info.Id, request.PageToken) >= 0
                select info
            )
                .OrderBy(static info => info.Id, StringComparer.Ordinal)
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
            if (
                SnapshotRecords.Find(tx, request.Id) is not { IsImage: false } snapshot
                || !SandboxOwners.MaySee(SandboxClientFilter.FindOwner(tx, call), snapshot.Info)
            )
            {
                return new RemoveSnapshotResponse();
            }

            if (snapshot.Info.IsAutomatic)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"snapshot '{request.Id}' is automatic. It protects a workspace or its volume, and is removed with it"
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
    ) => RunAsync(call, closed => new SnapshotArchives(context).ExportAsync(request.Id, responseStream, closed));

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
