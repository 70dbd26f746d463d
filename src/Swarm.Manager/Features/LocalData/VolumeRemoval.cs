// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Removes a local volume: first from its node, and then from the store. Thread-safe.</summary>
/// <remarks>
/// In that order, an interrupted removal leaves a location without a volume, which makes tasks fail instead of starting empty, and
/// which a retry removes. The engine refuses to delete the volume of a task that was placed in the meantime.
/// </remarks>
#pragma warning disable CA1001 // The semaphore's wait handle is never created.
internal sealed class VolumeRemoval(StoreWriter writer, ManagerGroup group, NodeSwitchboard nodes, TimeProvider time)
#pragma warning restore CA1001
{
    private const int MaxErrorLength = 500;
    private const int MaxConcurrentRequests = 8;

    private static readonly TimeSpan MaxStopTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _requests = new(MaxConcurrentRequests);

    public async Task<RemoveLocalVolumeResponse> RemoveAsync(RemoveLocalVolumeRequest request, ServerCallContext call)
    {
        string name = request.Name;
        CancellationToken cancellationToken = call.CancellationToken;
        long started = time.GetTimestamp();
        RemoveLocalVolumeResponse? response = null;
        Resource[] records = [];
        string? nodeId = null;
        Node? node = null;
        string[] stopping = [];

        // The checks write nothing, so they don't confirm that this manager still leads.
        await group.ReadAsync(cancellationToken);
        await writer.SubmitAsync("CheckVolume", Check, cancellationToken);
        while (response is null && stopping.Length > 0)
        {
            // Removing a service or a sandbox returns before its node has stopped it.
            while (Array.Exists(stopping, taskId => writer.Committed.Get<ClusterTask>(taskId) is { } task && IsStopping(task)))
            {
                if (time.GetElapsedTime(started) >= MaxStopTime)
                {
                    throw Reject(name, "a removed task, run or sandbox that uses it is still stopping. Try again later");
                }

                await Task.Delay(PollInterval, time, cancellationToken);
            }

            await writer.SubmitAsync("CheckVolume", Check, cancellationToken);
        }

        if (response is not null)
        {
            return response;
        }

        if (node is not null)
        {
            string identity = records.Max(static record => DataLocationRecords.Read(record)!.Identity)
                ?? EngineVolumes.GetIdentity(node, name);
            await DeleteAsync(new DataLocation { Volume = name, Identity = identity }, node, cancellationToken);
        }

        response = new RemoveLocalVolumeResponse { Existed = true };
        await writer.SubmitAsync("RemoveVolume", tx => Receipts.WriteOnce(tx, call, () => Forget(tx)), cancellationToken);
        return response;

        void Check(IStoreTransaction tx)
        {
            // A retry must not delete a volume that was created after the first attempt.
            response = Receipts.Find<RemoveLocalVolumeResponse>(tx, call);
            nodeId = response is null ? VolumeUsers.FindNodeId(tx, name, request.NodeId) : null;
            node = tx.Get<Node>(nodeId ?? "");
            records = [.. VolumeUsers.GetLocations(tx, name, nodeId ?? "").Select(found => tx.Get<Resource>(found.Id)!)];
            if (nodeId is null || (records.Length == 0 && (node is null || EngineVolumes.Has(node, name) == false)))
            {
                response ??= new RemoveLocalVolumeResponse();
                return;
            }

            if (node is not null && DataNodes.IsDown(node))
            {
                throw Reject(name, $"its node {DataNodes.GetName(tx, node.Id)} is down. Start or remove that node first");
            }

            stopping = [.. RequireUnused(tx, name, nodeId, records).Select(static task => task.Id)];
        }

        RemoveLocalVolumeResponse Forget(IStoreTransaction tx)
        {
            foreach (SnapshotRecord undo in VolumeUsers.FindUndo(tx, name, nodeId ?? ""))
            {
                SnapshotRecords.Remove(tx, undo.Info.Id);
            }

            // A task that was placed in the meantime may be creating the volume again, so the node must be remembered.
            bool isUsedAgain = VolumeUsers.GetTasks(tx, node?.Id ?? "", [name]).Any(IsStopping);
            Resource[] unchanged = Array.FindAll(records, record =>
                record.Meta.CreatedAt.Equals(tx.Get<Resource>(record.Id)?.Meta.CreatedAt)
            );
            foreach (Resource record in unchanged)
            {
                if (isUsedAgain)
                {
                    DataLocation location = DataLocationRecords.Read(tx.Get<Resource>(record.Id))!;
                    DataLocationController.Write(tx, record.Id, location.WithIdentity("").WithWasReported(false).WithSnapshotId(""));
                }
                else
                {
                    tx.Remove<Resource>(record.Id);
                }
            }

            return response;
        }
    }

    /// <summary>Deletes a volume from its node, unless another one has taken its name. Its locations stay.</summary>
    public async Task DeleteAsync(DataLocation location, Node node, CancellationToken cancellationToken)
    {
        await _requests.WaitAsync(cancellationToken);
        try
        {
            await nodes.RunAsync(closed => CallNodeAsync(location, node, closed), cancellationToken);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // This manager is stopping.
            throw LeaderErrors.NotLeader();
        }
        finally
        {
            _requests.Release();
        }
    }

    private static SwarmException Reject(string name, string reason) =>
        new(SwarmErrorCode.FailedPrecondition, $"cannot remove volume {name}: {reason}");

    // Finished runs and stopped sandboxes count too, because they keep their containers. A node removes a service's finished ones itself.
    private static bool IsStopping(ClusterTask task) => task.ServiceId.Length == 0 || task.HoldsResources();

    private static bool Mounts(TaskSpec? spec, string source) =>
        LocalVolumes.GetSources(spec).Contains(source) || LocalVolumes.GetReadSources(spec).Contains(source);

    // Returns the removed tasks that still have to stop.
    private static ClusterTask[] RequireUnused(IStoreReader state, string name, string nodeId, Resource[] records)
    {
        if (
            DataOperationRecords.Find(state, DataOperationRecords.FindLock(state, nodeId, name) ?? "") is
            { Status.Step: < DataOperation.Types.Step.Finished }
        )
        {
            throw Reject(name, "it is being copied. Try again later");
        }

        // A copy on another node than the recorded one, or of a slot that was scaled away, is nobody's.
        ClusterTask[] tasks = [.. VolumeUsers.GetTasks(state, nodeId, [name]).Where(IsStopping)];
        bool isElsewhere = records.Length == 0 && VolumeUsers.GetLocations(state, name).Length > 0;
        Service? service = state.All<Service>().FirstOrDefault(s => !isElsewhere && Mounts(s.Spec?.Task, name))
            ?? tasks
                .Where(static task => task.MustRun())
                .Select(task => state.Get<Service>(task.ServiceId))
                .OfType<Service>()
                .FirstOrDefault()
            ?? records.Select(record => FindService(state, DataLocationRecords.Read(record)!)).OfType<Service>().FirstOrDefault();
        if (service is not null)
        {
            throw Reject(name, $"service {service.Spec.Annotations.Name} uses it");
        }

        string[] users =
        [
            .. tasks.Where(static t => t.ServiceId.Length == 0 && t.DesiredState != TaskState.Remove).Select(static t => t.Id),
        ];
        return users.Length == 0 ? tasks : throw Reject(name, $"{VolumeUsers.Describe(state, users)} uses it. Remove that first");
    }

    private static Service? FindService(IStoreReader state, DataLocation location) =>
        state.GetByName<Service>(location.Service) is { } service
        && Mounts(service.Spec.Task, location.Source)
        && !(service.Spec.Replicated?.Replicas is > 0 and ulong replicas && location.Slot > replicas)
            ? service
            : null;

    private async Task CallNodeAsync(DataLocation location, Node node, CancellationToken closed)
    {
        using var call = new NodeImagesCall(node, nodes);
        using CancellationTokenRegistration registration = closed.Register(() => nodes.Mailbox.Post(call.Dispose));
        await call.ConnectAsync(closed);

        // The checks are stale once another manager leads. It can finish the removal.
        if (!writer.IsLeading)
        {
            throw LeaderErrors.NotLeader();
        }

        call.Start(new NodeImagesRequest { RemoveVolume = location });
        string error = (await call.Result).Error;
        closed.ThrowIfCancellationRequested();
        if (error.Length > 0)
        {
            string reason = UntrustedText.Sanitize(
                UntrustedText.Truncate($"on node {ObjectNaming.GetName(node)}, {error}", MaxErrorLength)
            );
            throw writer.IsLeading ? Reject(location.Volume, reason) : LeaderErrors.NotLeader();
        }
    }
}
