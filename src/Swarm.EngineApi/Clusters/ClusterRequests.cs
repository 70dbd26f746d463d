// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Clusters;

/// <summary>A request to create a cluster.</summary>
internal sealed record DockerInitRequest
{
    public string ListenAddr { get; set; } = "";

    public string AdvertiseAddr { get; set; } = "";

    public string DataPathAddr { get; set; } = "";

    public uint DataPathPort { get; set; }

    /// <summary>Gets or sets whether this manager continues alone, after a majority of the managers was lost.</summary>
    public bool ForceNewCluster { get; set; }

    public DockerSwarmSpec? Spec { get; set; }

    public bool AutoLockManagers { get; set; }

    public string Availability { get; set; } = "";

    public List<string>? DefaultAddrPool { get; set; }

    public uint SubnetSize { get; set; }
}

/// <summary>A request to join a cluster.</summary>
internal sealed record DockerJoinRequest
{
    public string ListenAddr { get; set; } = "";

    public string AdvertiseAddr { get; set; } = "";

    public string DataPathAddr { get; set; } = "";

    public List<string>? RemoteAddrs { get; set; }

    public string JoinToken { get; set; } = "";

    public string Availability { get; set; } = "";
}

/// <summary>The key that unlocks managers: the request to unlock a manager, and the response with the current key.</summary>
internal sealed record DockerUnlockKey
{
    public string UnlockKey { get; set; } = "";
}

/// <summary>The relation between a node and its cluster, for the description of the node.</summary>
internal sealed record DockerSwarmInfo
{
    // Docker's text, with its line breaks.
    private const string TwoManagers =
        """
        WARNING: Running Swarm in a two-manager configuration. This configuration provides
                 no fault tolerance, and poses a high risk to lose control over the cluster.
                 Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the
                 Swarm for fault-tolerance.
        """;

    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string NodeAddr { get; set; } = "";

    public string LocalNodeState { get; set; } = "";

    /// <summary>Gets or sets whether this node can read and change the cluster.</summary>
    public bool ControlAvailable { get; set; }

    public string Error { get; set; } = "";

    public List<DockerPeer>? RemoteManagers { get; set; }

    [OmitEmpty]
    public int Nodes { get; set; }

    [OmitEmpty]
    public int Managers { get; set; }

    [OmitEmpty]
    public DockerSwarm? Cluster { get; set; }

    /// <summary>Gets problems of the cluster that its users must know.</summary>
    [OmitEmpty]
    public List<string>? Warnings => Managers == 2 ? [TwoManagers] : null;
}

/// <summary>A manager.</summary>
internal sealed record DockerPeer
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Addr { get; set; } = "";
}
