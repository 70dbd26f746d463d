// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The address that a node uses for traffic between tasks. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DataPath
{
    /// <summary>
    /// The engine label in which a node reports this address, if it differs from the address with which the node connects to managers.
    /// </summary>
    public const string AddressLabel = "swarm.ext.v1.data-path-address";

    /// <summary>The UDP port of the tunnels between nodes, if the cluster sets none.</summary>
    public const uint DefaultPort = 4789;

    /// <summary>The lowest port that a cluster can set for the tunnels.</summary>
    public const int MinPort = 1024;

    /// <summary>The highest port that a cluster can set for the tunnels. Higher ports belong to outgoing connections.</summary>
    public const int MaxPort = 49151;

    /// <summary>Checks the port of a new cluster.</summary>
    /// <param name="port">The UDP port.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the port is out of range.</exception>
    public static void ValidatePort(int port)
    {
        if (port is < MinPort or > MaxPort)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the port for traffic between tasks must be from {MinPort} to {MaxPort}, but it is {port}"
            );
        }
    }

    /// <summary>Gets the UDP port of the tunnels between nodes.</summary>
    /// <param name="cluster">The cluster. Null if it does not exist yet.</param>
    /// <returns>The port of the cluster, or <see cref="DefaultPort"/>.</returns>
    public static uint GetPort(Cluster? cluster) => cluster is { VXLANUDPPort: > 0 } ? cluster.VXLANUDPPort : DefaultPort;

    /// <summary>Gets the address of a node for traffic between tasks.</summary>
    /// <returns>An IP address. Empty if the node never connected to a manager.</returns>
    public static string GetAddress(Node node) => ReportedAddress.Select(node, AddressLabel);
}
