// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>Compares a cluster's committed state with the tasks that are actually running.</summary>
internal static class ClusterInvariants
{
    /// <summary>
    /// Finds the first difference between the desired state and the running tasks. Tasks on DOWN nodes are ignored, because the managers
    /// have replaced them and won't see them stop until the node returns. For services that don't run the test workload, only reported task
    /// states are checked.
    /// </summary>
    /// <param name="state">The committed state.</param>
    /// <param name="workload">The workload that tracks which tasks are actually running.</param>
    /// <returns>A one-line description of the difference, or null if the cluster has converged.</returns>
    public static string? FindDifference(StoreView state, TestWorkload workload)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(workload);
        var ignored = state
            .All<Node>()
            .Where(static n => n.Status?.State == NodeStatus.Types.State.Down)
            .Select(static n => n.Id)
            .ToHashSet(StringComparer.Ordinal);
        int desired = 0;
        foreach (Service service in state.All<Service>())
        {
            if (service.IsBatchJob())
            {
                if (!ServiceCompletion.HasRunFinished(service, state))
                {
                    return $"the run of batch job {service.Spec.Annotations.Name} has not finished";
                }

                continue;
            }

            ClusterTask[] running =
            [
                .. state
                    .TasksByService(service.Id)
                    .Where(t =>
                        t.DesiredState == TaskState.Running && t.ObservedState() == TaskState.Running && !ignored.Contains(t.NodeId)
                    ),
            ];
            int expected = DesiredTaskCount(state, service);
            if (running.Length != expected)
            {
                return $"service {service.Spec.Annotations.Name} has {running.Length} of {expected} tasks running";
            }

            if (service.Spec.Replicated is not null && running.Select(t => t.Slot).Distinct().Count() != expected)
            {
                return $"service {service.Spec.Annotations.Name} is running two tasks in one slot";
            }

            desired += TestWorkload.IsRunBy(service) ? expected : 0;
        }

        ClusterTask? stopping = state
            .All<ClusterTask>()
            .FirstOrDefault(t => t.DesiredState > TaskState.Complete && !t.ObservedState().IsTerminal() && !ignored.Contains(t.NodeId));
        if (stopping is not null)
        {
            return $"task {ObjectNaming.GetName(stopping)} should stop but is {stopping.ObservedState()}";
        }

        RunningTask[] real =
        [
            .. workload.Running.Where(r =>
                state.Get<ClusterTask>(r.TaskId) is not { } task
                || !(ignored.Contains(task.NodeId) || (TaskSettings.IsStandalone(task) && task.MustRun()))
            ),
        ];
        if (real.Length != desired)
        {
            return $"{real.Length} tasks are actually running, but {desired} should be";
        }

        RunningTask? unexpected = Array.Find(real, r => state.Get<ClusterTask>(r.TaskId)?.DesiredState != TaskState.Running);
        return unexpected is null ? null : $"task {unexpected.TaskId} is running on {unexpected.Node} but should not be";
    }

    /// <summary>
    /// Returns the first reason found for a service not running, such as a task error, or an empty string if there is none.
    /// </summary>
    internal static string FindReason(StoreView state) =>
        state
            .All<Service>()
            .Select(service => ServiceProgress.Of(service, [.. state.TasksByService(service.Id)]).Reason)
            .FirstOrDefault(static reason => reason.Length > 0, "");

    /// <summary>Gets the number of tasks that a service should have now.</summary>
    /// <param name="state">The committed state.</param>
    /// <param name="service">A replicated service, or a global service without constraints.</param>
    /// <returns>The number of tasks.</returns>
    public static int DesiredTaskCount(StoreView state, Service service)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(service);
        return service.Spec.Replicated is { } replicated
            ? checked((int)replicated.Replicas)
            : state
                .All<Node>()
                .Count(n => n.Status?.State == NodeStatus.Types.State.Ready && n.Spec.Availability == NodeSpec.Types.Availability.Active);
    }
}
