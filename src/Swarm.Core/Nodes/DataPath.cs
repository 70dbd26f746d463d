// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The address and port that a node uses for task-to-task traffic. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DataPath
{
    /// <summary>The engine label that holds a node's data path address, if it differs from the one used to connect to managers.</summary>
    public const string AddressLabel = "swarm.ext.v1.data-path-address";

    /// <summary>The default UDP port for tunnels between nodes.</summary>
    public const uint DefaultPort = 4789;

    /// <summary>The lowest allowed tunnel port.</summary>
    public const int MinPort = 1024;

    /// <summary>The highest allowed tunnel port. Higher ports are in the ephemeral range.</summary>
    public const int MaxPort = 49151;

    /// <summary>Validates the tunnel port for a new cluster.</summary>
    /// <param name="port">The UDP port.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the port is out of range.</exception>
    public static void ValidatePort(int port)
    {
        if (port is < MinPort or > MaxPort)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the data path port must be from {MinPort} to {MaxPort}, but is {port}"
            );
        }
    }

    /// <summary>Gets the UDP port for tunnels between nodes.</summary>
    /// <param name="cluster">The cluster, or null if it does not exist yet.</param>
    /// <returns>The configured port, or <see cref="DefaultPort"/>.</returns>
    public static uint GetPort(Cluster? cluster) => cluster is { VXLANUDPPort: > 0 } ? cluster.VXLANUDPPort : DefaultPort;

    /// <summary>Gets a node's data path address.</summary>
    /// <returns>An IP address, or an empty string if the node has never connected to a manager.</returns>
    public static string GetAddress(Node node) => ReportedAddress.Select(node, AddressLabel);
}
