// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Writes that controllers make to tasks.</summary>
internal static class TransactionExtensions
{
    /// <summary>
    /// Raises the desired state of a task. Never lowers it: only <see cref="NodeReturn"/> does this. Writes nothing if the state would not
    /// change.
    /// </summary>
    public static void SetDesiredState(this IStoreTransaction tx, string taskId, TaskState desired)
    {
        if (tx.Get<ClusterTask>(taskId) is { } task && task.DesiredState < desired)
        {
            bool isLost = desired == TaskState.Shutdown && tx.Get<Node>(task.NodeId) is { } node && node.HasLost(task);
            tx.Update((isLost ? NodeReturn.Mark(task) : task).WithDesiredState(desired));
        }
    }

    /// <summary>Creates a task from the current spec of a service.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <param name="desired">The desired state. It is READY if the task must wait for another service.</param>
    /// <param name="restarts">The number of restarts in a row, including this task.</param>
    /// <param name="canWait">
    /// Whether the task waits until the services that must be ready first are ready. False if it replaces a running task.
    /// </param>
    /// <param name="model">A task whose spec the new task gets instead. Null for the current spec.</param>
    /// <param name="replaced">The task that the new one replaces. Null for the newest task of the slot.</param>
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
            (task.Annotations ??= new Annotations()).Labels[TaskFacts.OrderLabel] = (last + 1).ToString(CultureInfo.InvariantCulture);
        }

        tx.Create(NetworkAllocator.Prepare(SlotCrashes.Inherit(task, replaced ?? newest, tx), service));
    }

    // SwarmKit's tasks have no fields for these values. Its managers keep the labels.
    private static Annotations CreateLabels(Service service, int restarts, bool waits, bool hasFirstSlot)
    {
        var annotations = new Annotations();
        if (hasFirstSlot)
        {
            annotations.Labels[BatchJobRuns.FirstSlotLabel] = "true";
        }

        if (restarts > 0)
        {
            annotations.Labels[RestartBackoff.RestartsLabel] = RestartBackoff.Format(restarts);
        }

        if (waits)
        {
            annotations.Labels[StartOrder.Label] = StartOrder.Format(service.Spec.Annotations.GetStartDependencies());
        }

        return annotations;
    }
}
