// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Removes a volume of runs and sandboxes: first from its node, and then from the store. Thread-safe.</summary>
/// <remarks>
/// In that order, an interrupted removal leaves a location without a volume, which makes sandboxes fail instead of starting empty, and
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

    public async Task<RemoveLocalVolumeResponse> RemoveAsync(string name, ServerCallContext call)
    {
        CancellationToken cancellationToken = call.CancellationToken;
        string id = DataLocationRecords.GetStandaloneId(name);
        long started = time.GetTimestamp();
        RemoveLocalVolumeResponse? response = null;
        Resource? record = null;
        Node? node = null;
        string[] stopping = [];

        // The checks write nothing, so they don't confirm that this manager still leads.
        await group.ReadAsync(cancellationToken);
        await writer.SubmitAsync("CheckVolume", Check, cancellationToken);
        while (response is null && stopping.Length > 0)
        {
            // Removing a sandbox returns before its node has stopped it.
            while (Array.Exists(stopping, taskId => writer.Committed.Get<ClusterTask>(taskId) is not null))
            {
                if (time.GetElapsedTime(started) >= MaxStopTime)
                {
                    throw Reject(name, "a removed run or sandbox that uses it is still stopping. Try again later");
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
            await DeleteAsync(DataLocationRecords.Read(record)!, node, cancellationToken);
        }

        response = new RemoveLocalVolumeResponse { Existed = true };
        await writer.SubmitAsync("RemoveVolume", tx => Receipts.WriteOnce(tx, call, () => Forget(tx)), cancellationToken);
        return response;

        void Check(IStoreTransaction tx)
        {
            // A retry must not delete a volume that was created after the first attempt.
            response = Receipts.Find<RemoveLocalVolumeResponse>(tx, call);
            record = tx.Get<Resource>(id);
            if (response is not null || DataLocationRecords.Read(record) is not { } location)
            {
                response ??= new RemoveLocalVolumeResponse();
                return;
            }

            node = FindNode(tx, location);
            stopping = [.. RequireUnused(tx, name, node).Select(static task => task.Id)];
        }

        RemoveLocalVolumeResponse Forget(IStoreTransaction tx)
        {
            Resource? current = tx.Get<Resource>(id);
            if (DataLocationRecords.Read(current) is not { } location || !current!.Meta.CreatedAt.Equals(record!.Meta.CreatedAt))
            {
                return response;
            }

            // A task that was placed in the meantime may be creating the volume again, so the node must be remembered.
            if (FindTasks(tx, name, node).Any())
            {
                DataLocationController.Write(tx, id, location.WithIdentity("").WithWasReported(false));
            }
            else
            {
                tx.Remove<Resource>(id);
            }

            return response;
        }
    }

    private static SwarmException Reject(string name, string reason) =>
        new(SwarmErrorCode.FailedPrecondition, $"cannot remove volume {name}: {reason}");

    // Returns null if the machine has left the cluster.
    private static Node? FindNode(IStoreReader state, DataLocation location)
    {
        Node? known = state.Get<Node>(location.NodeId);
        if (known is not null && !IsDown(known))
        {
            return known;
        }

        Node? rejoined = state.All<Node>().FirstOrDefault(n => !IsDown(n) && DataLocationRecords.HasRejoinedAs(location, n));
        return rejoined is not null || known is null
            ? rejoined
            : throw Reject(
                location.Volume,
                $"its node {UntrustedText.Sanitize(location.Hostname)} is down. Start or remove that node first"
            );

        static bool IsDown(Node node) => node.Status?.State == NodeStatus.Types.State.Down;
    }

    private static bool Mounts(TaskSpec? spec, string name) =>
        LocalVolumes.GetSources(spec).Contains(name) || LocalVolumes.GetReadSources(spec).Contains(name);

    // Finished runs and stopped sandboxes count too, because they keep their containers.
    private static IEnumerable<ClusterTask> FindTasks(IStoreReader state, string name, Node? node) =>
        node is null ? [] : state.TasksByServiceAndNode("", node.Id).Where(task => Mounts(task.Spec, name));

    // Returns the removed tasks that still have to stop.
    private static ClusterTask[] RequireUnused(IStoreReader state, string name, Node? node)
    {
        if (state.All<Service>().FirstOrDefault(s => Mounts(s.Spec?.Task, name)) is { } service)
        {
            throw Reject(name, $"service {service.Spec.Annotations.Name} uses it");
        }

        ClusterTask[] tasks = [.. FindTasks(state, name, node)];
        HashSet<string> users = [.. tasks.Where(static task => task.DesiredState != TaskState.Remove).Select(static task => task.Id)];
        if (users.Count == 0)
        {
            return tasks;
        }

        SandboxInfo? user = state
            .ResourcesByKind(SandboxRecords.Kind)
            .Select(static resource => SandboxRecords.Read(resource).Info)
            .FirstOrDefault(info => users.Contains(info.TaskId));
        string description = user switch
        {
            null => $"task {users.Min(StringComparer.Ordinal)}",
            { Id.Length: 0 } => $"pool '{user.Pool}'",
            { IsRun: true } => $"run '{user.Id}'",
            _ => $"sandbox '{user.Id}'",
        };
        throw Reject(name, $"{description} uses it. Remove that first");
    }

    private async Task DeleteAsync(DataLocation location, Node node, CancellationToken cancellationToken)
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
