// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Scheduler;
using Swarm.Store;
using HostStatus = Swarm.Api.Ext.HostStatus;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Hosting;

/// <summary>
/// The metrics of a manager and of its cluster. They are computed when someone collects them. Only the leader reports the state of the
/// cluster. Otherwise a sum over all managers would count each object several times. Thread-safe.
/// </summary>
/// <param name="manager">Returns the running manager part. Null if there is none.</param>
/// <param name="node">Returns the labels with the id and the name of the node.</param>
/// <param name="time">The clock.</param>
internal sealed class ClusterMetrics(Func<SwarmManager?> manager, Func<KeyValuePair<string, object?>[]> node, TimeProvider time)
{
    /// <summary>Adds the metrics to the meter of a node.</summary>
    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "swarm.manager.leading",
            () => OfManager(static m => m.Writer.IsLeading ? 1 : 0),
            "{manager}",
            "1 if this manager is the leader, otherwise 0"
        );
        meter.CreateObservableGauge(
            "swarm.manager.nodes.connected",
            () => OfManager(static m => m.DispatcherStatistics.ConnectedNodes),
            "{node}",
            "Nodes that have a session with this manager"
        );
        meter.CreateObservableCounter(
            "swarm.manager.nodes.lost",
            () => OfManager(static m => m.DispatcherStatistics.LostNodes),
            "{node}",
            "Nodes that became DOWN because their heartbeats were missing"
        );
        meter.CreateObservableGauge(
            "swarm.manager.networks.nodes",
            () => OfManager(static m => m.NetworkStreamStatistics.FollowingNodes),
            "{node}",
            "Nodes that receive the content of their networks; only the leader sends it"
        );
        meter.CreateObservableCounter(
            "swarm.manager.networks.changes",
            () => OfManager(static m => m.NetworkStreamStatistics.ChangesSent),
            "{change}",
            "Changes of tasks, services, nodes and networks that this manager sent to nodes"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.managers",
            () => OfCluster("state", static m => m.ManagerStatuses.Members.CountBy(static s => s.Reachability)),
            "{manager}",
            "Managers by reachability"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.nodes",
            () => OfState("state", static s => s.All<Node>().CountBy(static n => n.Status?.State ?? default)),
            "{node}",
            "Nodes by state"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.services",
            () => OfManager(static m => m.Writer.IsLeading ? m.Writer.Committed.Count<Service>() : null),
            "{service}",
            "Services"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.updates",
            () => OfState("state", CountUpdates),
            "{service}",
            "Services with an incomplete update, by its state"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.tasks",
            () => OfState("state", static s => s.All<ClusterTask>().CountBy(static t => t.Status?.State ?? default)),
            "{task}",
            "Tasks by state"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.tasks.pending",
            () => OfState("reason", CountPending),
            "{task}",
            "Tasks without a suitable node, by their main reason"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.tasks.crashing",
            () => OfManager(m => m.Writer.IsLeading ? CountCrashing(m.Writer.Committed) : null),
            "{task}",
            "Tasks in a crash loop: they were restarted at least 3 times in a row"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.scaling.replicas",
            ScaledReplicasOfServices,
            "{task}",
            "Replicas that scaling chose, for each service with autoscaling"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.host.certificate.remaining",
            RemainingOfHosts,
            "s",
            "Time until the certificate of each host name expires"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.problems",
            Problems,
            "{problem}",
            "Problems that an operator must solve, with the name of the node or the service"
        );
        meter.CreateObservableGauge("swarm.cluster.objects", () => OfState("kind", CountObjects), "{object}", "Stored objects by kind");
    }

    private IEnumerable<Measurement<long>> ScaledReplicasOfServices() =>
        manager() is { Writer.IsLeading: true } leader
            ? leader
                .Writer.Committed.All<Service>()
                .Where(static s => ScaledReplicas.FindRange(s.Spec) is not null)
                .Select(s => new Measurement<long>((long)s.Spec.Replicated.Replicas, [.. node(), new("service", s.Spec.Annotations.Name)]))
            : [];

    private IEnumerable<Measurement<double>> RemainingOfHosts()
    {
        if (manager() is not { Writer.IsLeading: true } leader)
        {
            yield break;
        }

        foreach (HostStatus? host in leader.Writer.Committed.ResourcesByKind(HostRecords.Kind).Select(HostRecords.Read))
        {
            if (host?.ExpiresAt.ToTime() is { } end)
            {
                yield return new Measurement<double>((end - time.GetUtcNow()).TotalSeconds, [.. node(), new("host", host.Host)]);
            }
        }
    }

    private IEnumerable<Measurement<long>> Problems() =>
        manager() is { Writer.IsLeading: true } leader
            ? ClusterProblems
                .Find(leader.Writer.Committed, leader.ManagerStatuses.Members, time.GetUtcNow())
                .Select(p => new Measurement<long>(
                    p.Value,
                    [.. node(), new("problem", p.Key.Kind), new("node", p.Key.Node), new("service", p.Key.Service)]
                ))
            : [];

    private static IEnumerable<KeyValuePair<string, int>> CountPending(StoreView state) =>
        state.All<ClusterTask>().Select(PendingReason.MainOf).Where(static r => r.Length > 0).CountBy(static r => r);

    private static IEnumerable<KeyValuePair<string, int>> CountUpdates(StoreView state) =>
        state
            .All<Service>()
            .Select(static s =>
                s.UpdateStatus?.State switch
                {
                    UpdateState.Updating => "updating",
                    UpdateState.Paused => "paused",
                    UpdateState.RollbackStarted => "rollback",
                    UpdateState.RollbackPaused => "rollback-paused",
                    _ => "",
                }
            )
            .Where(static s => s.Length > 0)
            .CountBy(static s => s);

    private static IEnumerable<KeyValuePair<string, int>> CountObjects(StoreView state) =>
        [
            new("cluster", state.Count<Cluster>()),
            new("config", state.Count<Config>()),
            new("extension", state.Count<Extension>()),
            new("network", state.Count<Network>()),
            new("node", state.Count<Node>()),
            new("resource", state.Count<Resource>()),
            new("secret", state.Count<Secret>()),
            new("service", state.Count<Service>()),
            new("task", state.Count<ClusterTask>()),
            new("volume", state.Count<Volume>()),
        ];

    private long CountCrashing(StoreView state)
    {
        DateTimeOffset now = time.GetUtcNow();
        return state.All<ClusterTask>().LongCount(t => RestartBackoff.IsCrashLoop(t, now));
    }

    // A null value is not measured.
    private IEnumerable<Measurement<long>> OfManager(Func<SwarmManager, long?> value) =>
        manager() is { } running && value(running) is { } measured ? [new Measurement<long>(measured, node())] : [];

    private IEnumerable<Measurement<long>> OfState<TKey>(string label, Func<StoreView, IEnumerable<KeyValuePair<TKey, int>>> count)
        where TKey : notnull => OfCluster(label, m => count(m.Writer.Committed));

    private IEnumerable<Measurement<long>> OfCluster<TKey>(string label, Func<SwarmManager, IEnumerable<KeyValuePair<TKey, int>>> count)
        where TKey : notnull =>
        manager() is { Writer.IsLeading: true } leader
            ? count(leader).Select(c => new Measurement<long>(c.Value, [.. node(), new(label, c.Key.ToString()!.ToLowerInvariant())]))
            : [];
}

/// <summary>A problem of a node or a service that an operator must solve.</summary>
/// <param name="Kind">The kind of the problem. docs/observability.md lists all.</param>
/// <param name="Node">The name of the node. Empty for the problem of a service.</param>
/// <param name="Service">The name of the service. Empty for the problem of a node.</param>
internal readonly record struct ClusterProblem(string Kind, string Node, string Service);

/// <summary>Finds the problems of a cluster. Metrics and alerts use them.</summary>
internal static class ClusterProblems
{
    // Each problem becomes a time series. After the loss of a large cluster, the first names are sufficient.
    private const int MaxPerKind = 100;

    /// <summary>Gets the problems, each with the number of affected tasks, or 1 for the problem of a node.</summary>
    public static IEnumerable<KeyValuePair<ClusterProblem, int>> Find(
        StoreView state,
        IEnumerable<ManagerMember> managers,
        DateTimeOffset now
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
                    .Where(s => ScalingRecords.Read(state.GetByName<Resource>(ScalingRecords.GetName(s.Id))).Problem.Length > 0)
                    .Select(static s => new ClusterProblem("scaling", "", s.Spec.Annotations.Name))
            )
            .Concat(
                state
                    .All<Service>()
                    .Where(s =>
                        s.IsJob() && ScheduleRecords.Read(state.GetByName<Resource>(ScheduleRecords.GetName(s.Id))).Problem.Length > 0
                    )
                    .Select(static s => new ClusterProblem("schedule", "", s.Spec.Annotations.Name))
            )
            .Concat(
                state
                    .ResourcesByKind(HostRecords.Kind)
                    .Select(HostRecords.Read)
                    .Where(static h => h is { Problem.Length: > 0, Services.Count: > 0 })
                    .Select(static h => new ClusterProblem("host-certificate", "", h!.Services[0]))
            )
            .Concat(state.All<ClusterTask>().SelectMany(task => OfTask(task, now)))
            .CountBy(static problem => problem)
            .GroupBy(static problem => problem.Key.Kind)
            .SelectMany(static kind => kind.Take(MaxPerKind));

    // An operator who drained a node knows that it can be off.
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
        if (PendingReason.MainOf(task).Length > 0)
        {
            yield return new ClusterProblem("tasks-pending", "", service);
        }

        if (RestartBackoff.IsCrashLoop(task, now))
        {
            yield return new ClusterProblem("tasks-crashing", "", service);
        }
    }
}
