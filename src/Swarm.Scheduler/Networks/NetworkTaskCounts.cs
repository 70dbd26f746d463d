// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Counts the tasks in each overlay network on nodes that cannot reach all other nodes. Tasks on nodes that reach all of them do not count.
/// Not thread-safe.
/// </summary>
internal sealed class NetworkTaskCounts
{
    private readonly Dictionary<string, (int OnDockerEngines, int OnNodes)> _tasks = new(StringComparer.Ordinal);
    private bool _hasFreedNetworks;

    public static NetworkReach ReachOf(Node node)
    {
        if (DockerWorkers.IsDockerEngine(node))
        {
            return NetworkReach.DockerEngines;
        }

        return DockerWorkers.HasGossip(node) ? NetworkReach.All : NetworkReach.Nodes;
    }

    /// <summary>
    /// Gets the id and the name of each network that connects the tasks of several nodes. The network for published ports is not included:
    /// each kind of node forwards connections to its own tasks.
    /// </summary>
    public static IEnumerable<(string Id, string Name)> NetworksOf(ClusterTask task)
    {
        foreach (NetworkAttachment attachment in task.Networks)
        {
            if (attachment.Network is { Id.Length: > 0 } network && network.GetDriver() == NetworkObjects.Overlay && !network.IsIngress())
            {
                yield return (network.Id, network.Spec?.Annotations?.Name is { Length: > 0 } name ? name : network.Id);
            }
        }
    }

    /// <summary>Adds the networks of a task (sign 1) or removes them (sign -1).</summary>
    public void Book(ClusterTask task, NetworkReach reach, int sign)
    {
        if (task.Networks.Count == 0 || reach is NetworkReach.None or NetworkReach.All)
        {
            return;
        }

        foreach ((string id, _) in NetworksOf(task))
        {
            ref (int OnDockerEngines, int OnNodes) count = ref CollectionsMarshal.GetValueRefOrAddDefault(_tasks, id, out _);
            count.OnDockerEngines += reach == NetworkReach.DockerEngines ? sign : 0;
            count.OnNodes += reach == NetworkReach.Nodes ? sign : 0;
            if (count is (0, 0))
            {
                _tasks.Remove(id);
                _hasFreedNetworks = true;
            }
        }
    }

    /// <summary>Whether a node can reach all tasks of a network.</summary>
    public bool CanReach(string networkId, NetworkReach reach) =>
        _tasks.Count == 0
        || !_tasks.TryGetValue(networkId, out (int OnDockerEngines, int OnNodes) count)
        || (
            (count.OnDockerEngines == 0 || reach.HasFlag(NetworkReach.DockerEngines))
            && (count.OnNodes == 0 || reach.HasFlag(NetworkReach.Nodes))
        );

    /// <summary>Returns whether the last task has left a network since the last call.</summary>
    public bool TakeFreedNetworks()
    {
        bool freed = _hasFreedNetworks;
        _hasFreedNetworks = false;
        return freed;
    }
}

/// <summary>
/// The kinds of nodes with which a node can share overlay networks. Docker Engines in swarm mode connect their tasks only with each other, and
/// so do the nodes of this project. A node that takes part in the gossip protocol of the engines connects both.
/// </summary>
[Flags]
internal enum NetworkReach
{
    /// <summary>Not known yet.</summary>
    None = 0,

    /// <summary>Docker Engines in swarm mode.</summary>
    DockerEngines = 1,

    /// <summary>Nodes of this project.</summary>
    Nodes = 2,

    All = DockerEngines | Nodes,
}
