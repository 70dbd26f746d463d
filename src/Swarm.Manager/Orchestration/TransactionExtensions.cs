// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Task write helpers for controllers.</summary>
internal static class TransactionExtensions
{
    /// <summary>
    /// Advances a task's desired state, doing nothing if it is already at or past that state. Only <see cref="NodeReturn"/> moves a desired
    /// state backward.
    /// </summary>
    public static void SetDesiredState(this IStoreTransaction tx, string taskId, TaskState desired)
    {
        if (tx.Get<ClusterTask>(taskId) is { } task && task.DesiredState < desired)
        {
            if (desired == TaskState.Shutdown && tx.Get<Node>(task.NodeId) is { } node && node.HasLost(task))
            {
                task = NodeReturn.Mark(task, node);
            }

            tx.Update(task.WithDesiredState(desired));
        }
    }

    /// <summary>Creates a task from a service's current spec.</summary>
    /// <param name="serviceId">The service ID.</param>
    /// <param name="desired">The desired state. Overridden with READY if the task must wait for a dependency.</param>
    /// <param name="restarts">The number of consecutive restarts, including this task.</param>
    /// <param name="canWait">Whether the task should wait for start dependencies. Pass false when replacing a running task.</param>
    /// <param name="model">A task to copy the spec from, or null to use the current spec.</param>
    /// <param name="replaced">The task being replaced, or null for the newest task in the slot.</param>
    public static void CreateTask(
        this IStoreTransaction tx,
        string serviceId,
        SlotKey key,
        TaskState desired,
        int restarts = 0,
        bool canWait = true,
        ClusterTask? model = null,
        ClusterTask? replaced = null
    )
    {
        if (tx.Get<Service>(serviceId) is not { } service)
        {
            return;
        }

        Cluster? cluster = tx.GetByName<Cluster>(SwarmDefaults.ClusterName);
        bool waits = canWait && StartOrderGate.FindBlocking(service, tx) is not null;
        ClusterTask task = TaskFactory.Create(
            tx.Ids.NewId(),
            service,
            cluster,
            key.ToTaskSlot(service),
            key.NodeId,
            waits ? TaskState.Ready : desired,
            tx.Now
        );
        if (model is not null)
        {
            task.Spec = OldSpecs.GetSpec(model, service);
            task.SpecVersion = model.SpecVersion;
            task.LogDriver = model.LogDriver;
        }

        bool hasFirstSlot = task.Slot == 0 && service.Spec?.ReplicatedJob is not null;
        if (restarts > 0 || waits || hasFirstSlot)
        {
            task.Annotations = CreateLabels(service, restarts, waits, hasFirstSlot);
        }

        long last = 0;
        ClusterTask? newest = null;
        foreach (ClusterTask earlier in key.GetTasks(service, tx))
        {
            newest = earlier.GetOrder() >= last ? earlier : newest;
            last = Math.Max(last, earlier.GetOrder());
        }

        if (last > tx.Now.ToDateTimeOffset().UtcTicks)
        {
            (task.Annotations ??= new Annotations()).Labels[TaskQueries.OrderLabel] = (last + 1).ToString(CultureInfo.InvariantCulture);
        }

        tx.Create(NetworkAllocator.Prepare(SlotCrashes.Inherit(task, replaced ?? newest, tx), service, tx));
    }

    // SwarmKit tasks have no fields for these values, but SwarmKit managers preserve labels.
    private static Annotations CreateLabels(Service service, int restarts, bool waits, bool hasFirstSlot)
    {
        var annotations = new Annotations();
        if (hasFirstSlot)
        {
            annotations.Labels[BatchJobRuns.FirstSlotLabel] = "true";
        }

        if (restarts > 0)
        {
            TaskReplacement.RestartsLabel.Set(annotations.Labels, restarts);
        }

        if (waits)
        {
            annotations.Labels[TaskSettings.StartAfterLabel] = string.Join(',', service.Spec.Annotations.GetStartDependencies());
        }

        return annotations;
    }
}
