// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Creates service tasks. Thread-safe.</summary>
internal static class TaskFactory
{
    // Protobuf messages allocate all their collections up front. Most tasks never use them, so share empty instances to reduce GC pressure.
    // This is safe because stored objects are immutable.
    private static readonly ClusterTask Empty = new();
    private static readonly Endpoint EmptyEndpoint = new();

    /// <summary>
    /// Creates a task that shares a service's current spec objects. Later changes to the service produce new tasks and don't affect this
    /// one's spec.
    /// </summary>
    /// <remarks>
    /// Empty collections and endpoints are shared between tasks and must not be modified. Use a copying method such as <c>WithNetworks</c>
    /// instead. Other properties can be set directly.
    /// </remarks>
    /// <param name="id">The task ID.</param>
    /// <param name="cluster">The cluster, which supplies the default log driver, or null if it doesn't exist yet.</param>
    /// <param name="slot">
    /// The slot number: one-based for replicated services, zero-based for replicated batch jobs, and 0 for global services.
    /// </param>
    /// <param name="nodeId">The node to run on, or empty to let the scheduler choose.</param>
    /// <param name="desired">The desired state: RUNNING, COMPLETE for a batch job, or READY for a task that must wait.</param>
    /// <param name="now">The creation time.</param>
    /// <returns>A task in the NEW state.</returns>
    public static ClusterTask Create(
        string id,
        Service service,
        Cluster? cluster,
        ulong slot,
        string nodeId,
        TaskState desired,
        Timestamp now
    )
    {
        ArgumentNullException.ThrowIfNull(service);
        ClusterTask task = Empty.ShallowCopy();
        task.Id = id;
        task.ServiceId = service.Id;
        task.ServiceAnnotations = service.Spec?.Annotations;
        task.Spec = service.Spec?.Task;
        task.SpecVersion = service.SpecVersion;
        task.Slot = slot;
        task.JobIteration = service.IsBatchJob() ? service.JobStatus?.JobIteration ?? new ObjectVersion() : null;
        task.NodeId = nodeId;
        task.DesiredState = desired;
        task.Status = new ClusterTaskStatus
        {
            State = TaskState.New,
            Message = SwarmKitTexts.TaskCreated,
            Timestamp = now,
        };
        task.Endpoint = service.Spec?.Endpoint is { } endpoint ? EmptyEndpoint.WithSpec(endpoint) : EmptyEndpoint;
        task.LogDriver = service.Spec?.Task?.LogDriver ?? cluster?.Spec?.TaskDefaults?.LogDriver;
        return task;
    }
}
