// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Net;
using Swarm.Networking.Ipsec;

namespace Swarm.Agent.Networking;

/// <summary>The settings of a node that its networks depend on. Immutable.</summary>
/// <param name="NodeId">The id of the node.</param>
/// <param name="Owner">The owner of the node's objects in the kernel.</param>
/// <param name="Address">The address of the node for traffic between tasks.</param>
/// <param name="Uplinks">The addresses for the links between the machine and the networks.</param>
internal sealed record NodeSettings(string NodeId, string Owner, IPAddress Address, IPNetwork Uplinks)
{
    /// <summary>The UDP port of the tunnels.</summary>
    public ushort TunnelPort { get; init; } = 4789;

    /// <summary>The largest packet in bytes that the link with <see cref="Address"/> transports.</summary>
    public int LinkMtu { get; init; } = 1500;

    /// <summary>The keys for encrypted networks. The first key encrypts.</summary>
    public IReadOnlyList<VxlanKey> Keys { get; init; } = [];

    /// <summary>The tasks of this node that stop. They get no new connections from this node, also before the managers know it.</summary>
    public ImmutableHashSet<string> StoppingTasks { get; init; } = [];

    /// <summary>The services that will stop because they have no clients. New clients wait, also while tasks are ready.</summary>
    public ImmutableHashSet<string> ClosedServices { get; init; } = [];

    /// <summary>The DNS servers for names outside the networks.</summary>
    public IReadOnlyList<IPEndPoint> DnsServers { get; init; } = [];
}
