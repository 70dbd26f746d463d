// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Node and cluster metrics with SwarmKit-compatible names and labels, computed at collection time. As in SwarmKit, every manager reports
/// all objects, including states with a count of 0. Thread-safe.
/// </summary>
/// <param name="manager">Returns the local manager, or null if it is not running.</param>
/// <param name="node">Returns the cluster and node IDs, which are empty if the node is not in a cluster.</param>
internal sealed class SwarmKitMetrics(Func<SwarmManager?> manager, Func<(string ClusterId, string NodeId)> node)
{
    private static readonly string[] NodeStates = [.. Enum.GetNames<NodeStatus.Types.State>().Select(static s => s.ToLowerInvariant())];
    private static readonly string[] TaskStates = [.. Enum.GetNames<TaskState>().Select(static s => s.ToLowerInvariant())];

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge("swarm_node_info", GetInfo, null, "Information related to the swarm");
        meter.CreateObservableGauge("swarm_node_manager", () => manager() is null ? 0 : 1, null, "Whether this node is a manager or not");
        meter.CreateObservableGauge(
            "swarm_manager_leader",
            () => manager()?.Writer.IsLeading == true ? 1 : 0,
            null,
            "Indicates if this manager node is a leader"
        );
        meter.CreateObservableGauge(
            "swarm_manager_nodes",
            () => CountStates(NodeStates, static s => s.All<Node>().CountBy(static n => (n.Status?.State ?? default).ToString())),
            null,
            "The number of nodes"
        );
        meter.CreateObservableGauge(
            "swarm_manager_tasks_total",
            () => CountStates(TaskStates, static s => s.All<ClusterTask>().CountBy(static t => (t.Status?.State ?? default).ToString())),
            null,
            "The number of tasks in the cluster object store"
        );
        AddCount<Service>(meter, "services");
        AddCount<Network>(meter, "networks");
        AddCount<Secret>(meter, "secrets");
        AddCount<Config>(meter, "configs");
    }

    private void AddCount<T>(Meter meter, string kind)
        where T : class, IStoreObject =>
        meter.CreateObservableGauge(
            $"swarm_manager_{kind}_total",
            () => (long)(manager()?.Writer.Committed.Count<T>() ?? 0),
            null,
            $"The number of {kind} in the cluster object store"
        );

    private IEnumerable<Measurement<int>> GetInfo()
    {
        (string clusterId, string nodeId) = node();
        if (nodeId.Length == 0)
        {
            return [];
        }

        return
        [
            new Measurement<int>(
                1,
                new KeyValuePair<string, object?>("swarm_id", clusterId),
                new KeyValuePair<string, object?>("node_id", nodeId)
            ),
        ];
    }

    private IEnumerable<Measurement<int>> CountStates(string[] states, Func<StoreView, IEnumerable<KeyValuePair<string, int>>> count)
    {
        Dictionary<string, int> counts = manager() is { } running
            ? new(count(running.Writer.Committed), StringComparer.OrdinalIgnoreCase)
            : [];
        return states.Select(state => new Measurement<int>(
            counts.GetValueOrDefault(state),
            new KeyValuePair<string, object?>("state", state)
        ));
    }
}
