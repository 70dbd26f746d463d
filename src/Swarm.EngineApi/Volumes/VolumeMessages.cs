// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Volumes;

/// <summary>The volumes of the cluster and of the node's engine.</summary>
internal sealed record DockerVolumeList
{
    public List<JsonElement> Volumes { get; set; } = [];

    public List<string>? Warnings { get; set; }
}

/// <summary>A volume of the cluster.</summary>
internal sealed record DockerVolume
{
    public DockerClusterVolume ClusterVolume { get; set; } = new();

    [OmitEmpty]
    public string CreatedAt { get; set; } = "";

    public string Driver { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    public string Mountpoint { get; set; } = "";

    public string Name { get; set; } = "";

    public Dictionary<string, string>? Options { get; set; }

    public string Scope { get; set; } = "";

    /// <summary>Gets or sets the disk usage. Null if the client did not request it.</summary>
    [OmitEmpty]
    public DockerVolumeUsage? UsageData { get; set; }
}

/// <summary>The disk usage of a volume.</summary>
internal sealed record DockerVolumeUsage
{
    /// <summary>Gets or sets how often the volume is in use.</summary>
    public long RefCount { get; set; }

    /// <summary>Gets or sets the size in bytes. For a cluster volume, this is its capacity.</summary>
    public long Size { get; set; }
}

/// <summary>The part of a volume that only cluster volumes have.</summary>
internal sealed record DockerClusterVolume : DockerObject
{
    public DockerClusterVolumeSpec Spec { get; set; } = new();

    [OmitEmpty]
    public List<DockerPublishStatus>? PublishStatus { get; set; }

    /// <summary>Gets or sets the result of the storage plugin. Null until the plugin has created the volume.</summary>
    [OmitEmpty]
    public DockerVolumeInfo? Info { get; set; }
}

/// <summary>The settings of a cluster volume.</summary>
[OmitEmpty]
internal sealed record DockerClusterVolumeSpec
{
    public string Group { get; set; } = "";

    public DockerAccessMode? AccessMode { get; set; }

    public DockerTopologyRequirement? AccessibilityRequirements { get; set; }

    public DockerCapacityRange? CapacityRange { get; set; }

    public List<DockerVolumeSecret>? Secrets { get; set; }

    /// <summary>Gets or sets the availability: active, pause or drain.</summary>
    public string Availability { get; set; } = "";
}

/// <summary>How tasks can use a volume at the same time.</summary>
[OmitEmpty]
internal sealed record DockerAccessMode
{
    /// <summary>Gets or sets whether several nodes can use the volume: single or multi.</summary>
    public string Scope { get; set; } = "";

    /// <summary>Gets or sets whether several tasks can use the volume: none, readonly, onewriter or all.</summary>
    public string Sharing { get; set; } = "";

    /// <summary>Gets or sets the settings of a volume with a file system.</summary>
    public DockerMountVolume? MountVolume { get; set; }

    /// <summary>Gets or sets an empty object if the volume is a block device.</summary>
    public DockerBlockVolume? BlockVolume { get; set; }
}

/// <summary>The settings of a volume with a file system.</summary>
[OmitEmpty]
internal sealed record DockerMountVolume
{
    public string FsType { get; set; } = "";

    public List<string>? MountFlags { get; set; }
}

/// <summary>The settings of a block device. There are none.</summary>
internal sealed record DockerBlockVolume;

/// <summary>The places from which a volume must be accessible.</summary>
[OmitEmpty]
internal sealed record DockerTopologyRequirement
{
    public List<DockerTopology>? Requisite { get; set; }

    public List<DockerTopology>? Preferred { get; set; }
}

/// <summary>The size of a volume in bytes.</summary>
internal sealed record DockerCapacityRange
{
    public long RequiredBytes { get; set; }

    /// <summary>Gets or sets the maximum size. 0: no limit.</summary>
    public long LimitBytes { get; set; }
}

/// <summary>A secret that the storage plugin needs.</summary>
internal sealed record DockerVolumeSecret
{
    public string Key { get; set; } = "";

    /// <summary>Gets or sets the id of the secret.</summary>
    public string Secret { get; set; } = "";
}

/// <summary>The state of a volume on one node.</summary>
[OmitEmpty]
internal sealed record DockerPublishStatus
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string State { get; set; } = "";

    public Dictionary<string, string>? PublishContext { get; set; }
}

/// <summary>The result of the storage plugin for a volume.</summary>
[OmitEmpty]
internal sealed record DockerVolumeInfo
{
    public long CapacityBytes { get; set; }

    public Dictionary<string, string>? VolumeContext { get; set; }

    [JsonPropertyName("VolumeID")]
    public string VolumeId { get; set; } = "";

    public List<DockerTopology>? AccessibleTopology { get; set; }
}

/// <summary>A request for a new volume. Without <see cref="ClusterVolumeSpec"/>, the node's engine creates it.</summary>
internal sealed record DockerVolumeRequest
{
    public DockerClusterVolumeSpec? ClusterVolumeSpec { get; set; }

    public string Driver { get; set; } = "";

    public Dictionary<string, string>? DriverOpts { get; set; }

    public Dictionary<string, string>? Labels { get; set; }

    public string Name { get; set; } = "";
}

/// <summary>A change of a cluster volume.</summary>
internal sealed record DockerVolumeUpdate
{
    public DockerClusterVolumeSpec? Spec { get; set; }
}
