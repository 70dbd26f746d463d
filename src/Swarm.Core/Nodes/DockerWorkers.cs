// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Identifies Docker Engines that have joined as swarm-mode workers. They exchange network state by gossip instead of receiving it from
/// managers, and nodes running this library can participate. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DockerWorkers
{
    /// <summary>The TCP and UDP gossip port, which is not configurable in Docker Engine.</summary>
    public const ushort GossipPort = 7946;

    /// <summary>The engine label that a node running this library sets to <c>true</c> when it participates in gossip.</summary>
    public const string GossipLabel = "swarm.ext.v1.docker-gossip";

    /// <summary>Gets whether a node is a Docker Engine in swarm mode.</summary>
    /// <returns>False for other nodes, including those that have not reported a description yet.</returns>
    public static bool IsDockerEngine(Node node)
    {
        if (node.Description?.Engine is not { } engine || !engine.HasNetworkDriver(NetworkObjects.Overlay))
        {
            return false;
        }

        // Only our nodes list runtime plugins. Avoid allocating an enumerator, since this runs per node and task.
        for (int i = 0; i < engine.Plugins.Count; i++)
        {
            if (engine.Plugins[i].Type == RuntimeNames.PluginType)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Gets whether a node running this library participates in gossip, which extends its networks to Docker Engines.</summary>
    /// <returns>False for Docker Engines.</returns>
    public static bool HasGossip(Node node) =>
        !IsDockerEngine(node)
        && node.Description?.Engine is { } engine
        && engine.Labels.TryGetValue(GossipLabel, out string? value)
        && value == "true";

    /// <summary>
    /// Gets the address at which a node listens on <see cref="GossipPort"/>, or will listen as soon as it has the network keys.
    /// </summary>
    /// <returns>The address, or null if the node does not use gossip, is down, or has never connected to a manager.</returns>
    public static IPAddress? GetGossipAddress(Node node)
    {
        if (
            (IsDockerEngine(node) || HasGossip(node))
            && node.Status is not null
            && node.Status.State != NodeStatus.Types.State.Down
            && IPAddress.TryParse(ReportedAddress.GetDataPath(node), out IPAddress? address)
        )
        {
            return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        }

        return null;
    }
}
