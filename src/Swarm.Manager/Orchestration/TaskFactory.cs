// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Creates tasks of services. Thread-safe.</summary>
internal static class TaskFactory
{
    // A message creates an object for each of its collections. Most tasks never use them, but the garbage collector would copy them several
    // times. So new tasks share these empty collections. Nobody modifies them, because stored objects are immutable.
    private static readonly ClusterTask Empty = new();
    private static readonly Endpoint EmptyEndpoint = new();

    /// <summary>
    /// Creates a task from the current spec of a service. The task shares the spec objects of the service. If the service changes later, it
    /// gets new tasks: existing tasks keep their spec.
    /// </summary>
    /// <remarks>
    /// All new tasks share their empty collections and endpoints. Do not modify them: use the methods that create a copy, for example
    /// <c>WithNetworks</c>. You can set the other properties of the task.
    /// </remarks>
    /// <param name="id">The id of the task.</param>
    /// <param name="cluster">The cluster. Its log driver applies if the service has none. Null if there is no cluster yet.</param>
    /// <param name="slot">The slot: from 1, or from 0 for a replicated batch job. Tasks of a global service have slot 0.</param>
    /// <param name="nodeId">The node, for a task of a global service. Empty if the scheduler selects the node.</param>
    /// <param name="desired">The desired state: RUNNING, COMPLETE for a batch job, or READY for a task that must wait.</param>
    /// <param name="now">The creation time.</param>
    /// <returns>A task in the state NEW.</returns>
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
