// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Recognizes Docker Engines that are workers themselves (swarm mode). They do not receive the content of networks from managers: they send
/// it to each other with a gossip protocol. Nodes of this project can take part in this protocol. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DockerWorkers
{
    /// <summary>The TCP and UDP port of the gossip protocol. Docker Engines cannot use another port.</summary>
    public const ushort GossipPort = 7946;

    /// <summary>
    /// The engine label with which a node of this project reports that it takes part in the gossip protocol. Its value is <c>true</c>.
    /// </summary>
    public const string GossipLabel = "swarm.ext.v1.docker-gossip";

    /// <summary>Gets whether a node is a Docker Engine in swarm mode.</summary>
    /// <returns>False also for a node that has not described itself yet.</returns>
    public static bool IsDockerEngine(Node node)
    {
        if (node.Description?.Engine is not { } engine || !engine.HasNetworkDriver(NetworkObjects.Overlay))
        {
            return false;
        }

        // Nodes of this project list their runtimes. This runs for each node and task, and an enumerator would allocate memory.
        for (int i = 0; i < engine.Plugins.Count; i++)
        {
            if (engine.Plugins[i].Type == RuntimeNames.PluginType)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Gets whether a node of this project takes part in the gossip protocol. Then its networks also span Docker Engines.</summary>
    /// <returns>False for Docker Engines.</returns>
    public static bool HasGossip(Node node) =>
        !IsDockerEngine(node)
        && node.Description?.Engine is { } engine
        && engine.Labels.TryGetValue(GossipLabel, out string? value)
        && value == "true";

    /// <summary>
    /// Gets the address at which a node listens on <see cref="GossipPort"/>, or will listen as soon as it has the network keys.
    /// </summary>
    /// <returns>The address. Null if the node does not use the port, is DOWN, or never connected to a manager.</returns>
    public static IPAddress? GetGossipAddress(Node node)
    {
        if (
            (IsDockerEngine(node) || HasGossip(node))
            && node.Status is { State: not NodeStatus.Types.State.Down }
            && IPAddress.TryParse(DataPath.GetAddress(node), out IPAddress? address)
        )
        {
            return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        }

        return null;
    }
}
