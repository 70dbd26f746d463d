// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Hosting;

/// <summary>Finds cluster problems for use in metrics and alerts.</summary>
internal static class ClusterProblems
{
    // Each problem becomes a time series, so cap cardinality during a large outage.
    private const int MaxPerKind = 100;

    /// <summary>Returns each problem with the number of affected tasks, or 1 if it is not a task problem.</summary>
    public static IEnumerable<KeyValuePair<ClusterProblem, int>> Find(
        StoreView state,
        IEnumerable<ManagerMember> managers,
        DateTimeOffset now,
        IEnumerable<(string Kind, string Subject)> featureProblems
    ) =>
        state
            .All<Node>()
            .SelectMany(OfNode)
            .Concat(
                managers
                    .Where(static m => m.Reachability == RaftMemberStatus.Types.Reachability.Unreachable)
                    .Select(m => new ClusterProblem(
                        "manager-unreachable",
                        state.Get<Node>(m.NodeId)?.Description?.Hostname ?? m.NodeId,
                        ""
                    ))
            )
            .Concat(state.All<Service>().SelectMany(OfService))
            .Concat(
                state
                    .All<Service>()
                    .Where(s =>
                        ManagerRecords
                            .ReadScaling(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScalingKind, s.Id)))
                            .Problem.Length > 0
                    )
                    .Select(static s => new ClusterProblem("scaling", "", s.Spec.Annotations.Name))
            )
            .Concat(
                state
                    .All<Service>()
                    .Where(s =>
                        s.IsBatchJob()
                        && ManagerRecords
                            .ReadSchedule(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScheduleKind, s.Id)))
                            .Problem.Length > 0
                    )
                    .Select(static s => new ClusterProblem("schedule", "", s.Spec.Annotations.Name))
            )
            .Concat(
                state
                    .ResourcesByKind(ManagerRecords.HostKind)
                    .Select(ManagerRecords.ReadHost)
                    .Where(static h => h is { Problem.Length: > 0, Services.Count: > 0 })
                    .Select(static h => new ClusterProblem("host-certificate", "", h!.Services[0]))
            )
            .Concat(featureProblems.Select(static p => new ClusterProblem(p.Kind, "", p.Subject)))
            .Concat(state.All<ClusterTask>().SelectMany(task => OfTask(task, now)))
            .CountBy(static problem => problem)
            .GroupBy(static problem => problem.Key.Kind)
            .SelectMany(static kind => kind.Take(MaxPerKind));

    // Don't report a drained node as down, since the operator expects that.
    private static IEnumerable<ClusterProblem> OfNode(Node node)
    {
        string name = node.Description?.Hostname ?? node.Id;
        if (node.Status?.State == NodeStatus.Types.State.Down && node.Spec?.Availability != NodeSpec.Types.Availability.Drain)
        {
            yield return new ClusterProblem("node-down", name, "");
        }
        else if (node.Status?.State == NodeStatus.Types.State.Ready && node.GetProblem().Length > 0)
        {
            yield return new ClusterProblem("node-problem", name, "");
        }
    }

    private static IEnumerable<ClusterProblem> OfService(Service service) =>
        service.UpdateStatus?.State is UpdateState.Paused or UpdateState.RollbackPaused
            ? [new ClusterProblem("update-paused", "", service.Spec?.Annotations?.Name ?? service.Id)]
            : [];

    private static IEnumerable<ClusterProblem> OfTask(ClusterTask task, DateTimeOffset now)
    {
        string service = task.ServiceAnnotations?.Name ?? "";
        if (PendingReason.GetPrimary(task).Length > 0)
        {
            yield return new ClusterProblem("tasks-pending", "", service);
        }

        if (task.IsCrashLoop(now))
        {
            yield return new ClusterProblem("tasks-crashing", "", service);
        }
    }
}
