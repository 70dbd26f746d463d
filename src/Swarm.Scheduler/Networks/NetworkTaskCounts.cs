// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Counts each overlay network's tasks by kind of node, ignoring nodes that can reach both kinds. This type is not thread-safe.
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
    /// Gets the ID and name of each of a task's overlay networks. The ingress network is excluded, because each kind of node routes
    /// connections to its own tasks.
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

    /// <summary>Adds a task to its networks' counts (sign 1) or removes it (sign -1).</summary>
    public void Adjust(ClusterTask task, NetworkReach reach, int sign)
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

    /// <summary>Determines whether a node can reach every task on a network.</summary>
    public bool CanReach(string networkId, NetworkReach reach) =>
        _tasks.Count == 0
        || !_tasks.TryGetValue(networkId, out (int OnDockerEngines, int OnNodes) count)
        || (
            (count.OnDockerEngines == 0 || reach.HasFlag(NetworkReach.DockerEngines))
            && (count.OnNodes == 0 || reach.HasFlag(NetworkReach.Nodes))
        );

    /// <summary>Returns whether any network has lost its last counted task since the previous call.</summary>
    public bool TakeFreedNetworks()
    {
        bool freed = _hasFreedNetworks;
        _hasFreedNetworks = false;
        return freed;
    }
}

/// <summary>
/// The kinds of nodes that a node can share overlay networks with. Docker Engines in swarm mode and native nodes each reach only their own
/// kind, except that a native node that joins Docker's gossip protocol reaches both.
/// </summary>
[Flags]
internal enum NetworkReach
{
    /// <summary>Not known yet.</summary>
    None = 0,

    /// <summary>Docker Engines in swarm mode.</summary>
    DockerEngines = 1,

    /// <summary>Native nodes, which run this library's agent.</summary>
    Nodes = 2,

    All = DockerEngines | Nodes,
}
