// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Raft.Storage;
using Swarm.Store.Internal;

namespace Swarm.Testing;

/// <summary>A node in a <see cref="SimulatedCluster"/>, including the state that survives a crash.</summary>
public sealed class SimulatedClusterNode
{
    internal SimulatedClusterNode(int index, ulong seed)
    {
        Disk = new SimulatedDisk(seed);
        Name = $"node-{index + 1}";
        Address = $"10.0.{index / 250}.{(index % 250) + 1}:4242";
    }

    /// <summary>Gets the name of the node.</summary>
    public string Name { get; }

    /// <summary>Gets the host:port address the node listens on when it is a manager.</summary>
    public string Address { get; }

    /// <summary>Gets whether the node is running.</summary>
    public bool IsUp => Host is { Crashed: false };

    /// <summary>Gets the simulated machine from the node's most recent start, or null if it has never started.</summary>
    public SimulatedHost? Host { get; internal set; }

    /// <summary>Gets the most recently started node instance, or null if it has never started.</summary>
    public SwarmNode? Node { get; internal set; }

    internal InMemoryNodeIdentityStore Identity { get; } = new();

    internal TaskStateStore Tasks { get; } = TaskStateStore.InMemory();

    internal SimulatedDisk Disk { get; }
}
