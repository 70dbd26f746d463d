// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Volumes;

/// <summary>The combined list of cluster volumes and local engine volumes.</summary>
internal sealed record DockerVolumeList
{
    public List<JsonElement> Volumes { get; set; } = [];

    public List<string>? Warnings { get; set; }
}

/// <summary>A cluster volume.</summary>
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

    /// <summary>Gets or sets the disk usage, or null if the client didn't request it.</summary>
    [OmitEmpty]
    public DockerVolumeUsage? UsageData { get; set; }
}

/// <summary>The disk usage of a volume.</summary>
internal sealed record DockerVolumeUsage
{
    /// <summary>Gets or sets the number of references to the volume.</summary>
    public long RefCount { get; set; }

    /// <summary>Gets or sets the size in bytes. For a cluster volume, this is its capacity.</summary>
    public long Size { get; set; }
}

/// <summary>The properties specific to cluster volumes.</summary>
internal sealed record DockerClusterVolume : DockerObject
{
    public DockerClusterVolumeSpec Spec { get; set; } = new();

    [OmitEmpty]
    public List<DockerPublishStatus>? PublishStatus { get; set; }

    /// <summary>Gets or sets the details reported by the storage plugin, or null if it hasn't created the volume yet.</summary>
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

/// <summary>Specifies how a volume can be accessed and shared.</summary>
[OmitEmpty]
internal sealed record DockerAccessMode
{
    /// <summary>Gets or sets whether several nodes can use the volume: single or multi.</summary>
    public string Scope { get; set; } = "";

    /// <summary>Gets or sets whether several tasks can use the volume: none, readonly, onewriter or all.</summary>
    public string Sharing { get; set; } = "";

    /// <summary>Gets or sets the settings for a file system volume.</summary>
    public DockerMountVolume? MountVolume { get; set; }

    /// <summary>Gets or sets the marker that identifies the volume as a block device.</summary>
    public DockerBlockVolume? BlockVolume { get; set; }
}

/// <summary>The settings for a file system volume.</summary>
[OmitEmpty]
internal sealed record DockerMountVolume
{
    public string FsType { get; set; } = "";

    public List<string>? MountFlags { get; set; }
}

/// <summary>Marks a volume as a block device.</summary>
internal sealed record DockerBlockVolume;

/// <summary>The topologies from which a volume must be accessible.</summary>
[OmitEmpty]
internal sealed record DockerTopologyRequirement
{
    public List<DockerTopology>? Requisite { get; set; }

    public List<DockerTopology>? Preferred { get; set; }
}

/// <summary>A volume's minimum and maximum size, in bytes.</summary>
internal sealed record DockerCapacityRange
{
    public long RequiredBytes { get; set; }

    /// <summary>Gets or sets the maximum size, or 0 for no limit.</summary>
    public long LimitBytes { get; set; }
}

/// <summary>A secret that the storage plugin needs.</summary>
internal sealed record DockerVolumeSecret
{
    public string Key { get; set; } = "";

    /// <summary>Gets or sets the secret ID.</summary>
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

/// <summary>The volume details reported by the storage plugin.</summary>
[OmitEmpty]
internal sealed record DockerVolumeInfo
{
    public long CapacityBytes { get; set; }

    public Dictionary<string, string>? VolumeContext { get; set; }

    [JsonPropertyName("VolumeID")]
    public string VolumeId { get; set; } = "";

    public List<DockerTopology>? AccessibleTopology { get; set; }
}

/// <summary>A request to create a volume. If <see cref="ClusterVolumeSpec"/> is null, the local engine creates it.</summary>
internal sealed record DockerVolumeRequest
{
    public DockerClusterVolumeSpec? ClusterVolumeSpec { get; set; }

    public string Driver { get; set; } = "";

    public Dictionary<string, string>? DriverOpts { get; set; }

    public Dictionary<string, string>? Labels { get; set; }

    public string Name { get; set; } = "";
}

/// <summary>A request to update a cluster volume.</summary>
internal sealed record DockerVolumeUpdate
{
    public DockerClusterVolumeSpec? Spec { get; set; }
}
