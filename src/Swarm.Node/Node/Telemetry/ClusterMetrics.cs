// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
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
/// Manager and cluster metrics, computed at collection time. Only the leader reports cluster state, so that summing across managers does
/// not double-count. Thread-safe.
/// </summary>
/// <param name="manager">Returns the local manager, or null if it is not running.</param>
/// <param name="node">Returns the node ID and name tags.</param>
internal sealed class ClusterMetrics(Func<SwarmManager?> manager, Func<KeyValuePair<string, object?>[]> node, TimeProvider time)
{
    /// <summary>Adds the instruments to a node's meter.</summary>
    public void AddTo(Meter meter, IReadOnlyList<ClusterGauge> featureGauges)
    {
        meter.CreateObservableGauge(
            "swarm.manager.leading",
            () => OfManager(static m => m.Writer.IsLeading ? 1 : 0),
            "{manager}",
            "1 if this manager is the leader, otherwise 0"
        );
        meter.CreateObservableGauge(
            "swarm.manager.nodes.connected",
            () => OfManager(static m => m.ConnectedNodes),
            "{node}",
            "Nodes that have a session with this manager"
        );
        meter.CreateObservableCounter(
            "swarm.manager.nodes.lost",
            () => OfManager(static m => m.LostNodes),
            "{node}",
            "Nodes marked DOWN after missing heartbeats"
        );
        meter.CreateObservableGauge(
            "swarm.manager.nodes.held",
            () => OfManager(static m => m.HeldNodes),
            "{node}",
            "Overdue nodes that are not yet marked DOWN, because many went missing together"
        );
        meter.CreateObservableGauge(
            "swarm.manager.networks.nodes",
            () => OfManager(static m => m.FollowingNodes),
            "{node}",
            "Nodes subscribed to network updates; only the leader sends them"
        );
        meter.CreateObservableCounter(
            "swarm.manager.networks.changes",
            () => OfManager(static m => m.NetworkChangesSent),
            "{change}",
            "Task, service, node and network changes sent to nodes by this manager"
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
            "Services with an incomplete update, by update state"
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
            "Tasks without a suitable node, by primary reason"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.tasks.crashing",
            () => OfManager(m => m.Writer.IsLeading ? CountCrashing(m.Writer.Committed) : null),
            "{task}",
            "Tasks in a crash loop (restarted at least 3 times in a row)"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.scaling.replicas",
            ScaledReplicasPerService,
            "{task}",
            "Replica count chosen by the autoscaler, per service"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.host.certificate.remaining",
            RemainingPerHost,
            "s",
            "Time until each host name's certificate expires"
        );
        meter.CreateObservableGauge(
            "swarm.cluster.problems",
            Problems,
            "{problem}",
            "Problems that need operator attention, by node or service name"
        );
        meter.CreateObservableGauge("swarm.cluster.objects", () => OfState("kind", CountObjects), "{object}", "Stored objects by kind");
        foreach (ClusterGauge gauge in featureGauges)
        {
            meter.CreateObservableGauge(gauge.Name, () => Observe(gauge), gauge.Unit, gauge.Description);
        }
    }

    private IEnumerable<Measurement<long>> ScaledReplicasPerService() =>
        manager() is { Writer.IsLeading: true } leader
            ? leader
                .Writer.Committed.All<Service>()
                .Where(static s => ScaledReplicas.FindRange(s.Spec) is not null)
                .Select(s => new Measurement<long>((long)s.Spec.Replicated.Replicas, [.. node(), new("service", s.Spec.Annotations.Name)]))
            : [];

    private IEnumerable<Measurement<double>> RemainingPerHost()
    {
        if (manager() is not { Writer.IsLeading: true } leader)
        {
            yield break;
        }

        foreach (HostStatus? host in leader.Writer.Committed.ResourcesByKind(ManagerRecords.HostKind).Select(ManagerRecords.ReadHost))
        {
            if (host?.ExpiresAt.ToTime() is { } end)
            {
                yield return new Measurement<double>((end - time.GetUtcNow()).TotalSeconds, [.. node(), new("host", host.Host)]);
            }
        }
    }

    private IEnumerable<Measurement<long>> Observe(ClusterGauge gauge) =>
        manager() is { Writer.IsLeading: true } leader
            ? gauge.Observe(leader.Writer.Committed).Select(m => new Measurement<long>(m.Value, [.. node(), .. m.Tags]))
            : [];

    private IEnumerable<Measurement<long>> Problems() =>
        manager() is { Writer.IsLeading: true } leader
            ? ClusterProblems
                .Find(leader.Writer.Committed, leader.ManagerStatuses.Members, time.GetUtcNow(), leader.FindFeatureProblems())
                .Select(p => new Measurement<long>(
                    p.Value,
                    [.. node(), new("problem", p.Key.Kind), new("node", p.Key.Node), new("service", p.Key.Service)]
                ))
            : [];

    private static IEnumerable<KeyValuePair<string, int>> CountPending(StoreView state) =>
        state.All<ClusterTask>().Select(PendingReason.GetPrimary).Where(static r => r.Length > 0).CountBy(static r => r);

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
        return state.All<ClusterTask>().LongCount(t => t.IsCrashLoop(now));
    }

    // A null value produces no measurement.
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

/// <summary>A node or service problem that needs operator attention.</summary>
/// <param name="Kind">The problem kind. See docs/reference/metrics.md for the full list.</param>
/// <param name="Node">The node name, or empty for a service problem.</param>
/// <param name="Service">The service name, or empty for a node problem.</param>
internal readonly record struct ClusterProblem(string Kind, string Node, string Service);
