// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Raft.Storage;
using Swarm.Store.Internal;

namespace Swarm.Testing;

/// <summary>A node of a <see cref="SimulatedCluster"/>, with the data that survives a crash.</summary>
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

    /// <summary>Gets the address that the node uses as a manager, as host:port.</summary>
    public string Address { get; }

    /// <summary>Gets whether the node runs.</summary>
    public bool IsUp => Host is { Crashed: false };

    /// <summary>Gets the simulated machine since the last start of the node; null before the first start.</summary>
    public SimulatedHost? Host { get; internal set; }

    /// <summary>Gets the node since its last start; null before the first start.</summary>
    public SwarmNode? Node { get; internal set; }

    internal InMemoryNodeIdentityStore Identity { get; } = new();

    internal InMemoryTaskStateStore Tasks { get; } = new();

    internal SimulatedDisk Disk { get; }
}
