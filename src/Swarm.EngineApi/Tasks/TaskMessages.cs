// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tasks;

/// <summary>A task as returned to clients.</summary>
internal sealed record DockerTask : DockerObject
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    public DockerTaskSpec Spec { get; set; } = new();

    [JsonPropertyName("ServiceID")]
    [OmitEmpty]
    public string ServiceId { get; set; } = "";

    [OmitEmpty]
    public long Slot { get; set; }

    [JsonPropertyName("NodeID")]
    [OmitEmpty]
    public string NodeId { get; set; } = "";

    public DockerTaskStatus Status { get; set; } = new();

    [OmitEmpty]
    public string DesiredState { get; set; } = "";

    [OmitEmpty]
    public List<DockerNetworkAttachment>? NetworksAttachments { get; set; }

    [OmitEmpty]
    public List<DockerGenericResource>? GenericResources { get; set; }

    /// <summary>Gets or sets the batch job iteration, or null if the task is not part of a batch job.</summary>
    [OmitEmpty]
    public DockerObjectVersion? JobIteration { get; set; }

    /// <summary>Gets or sets the cluster volumes, or null (never an empty list) if there are none.</summary>
    public List<DockerVolumeAttachment>? Volumes { get; set; }
}

/// <summary>The status of a task.</summary>
internal sealed record DockerTaskStatus
{
    public string Timestamp { get; set; } = "";

    [OmitEmpty]
    public string State { get; set; } = "";

    [OmitEmpty]
    public string Message { get; set; } = "";

    [OmitEmpty]
    public string Err { get; set; } = "";

    [OmitEmpty]
    public DockerContainerStatus? ContainerStatus { get; set; }

    public DockerPortStatus PortStatus { get; set; } = new();
}

/// <summary>The status of a task's container.</summary>
internal sealed record DockerContainerStatus
{
    [JsonPropertyName("ContainerID")]
    public string ContainerId { get; set; } = "";

    [JsonPropertyName("PID")]
    public int Pid { get; set; }

    public int ExitCode { get; set; }
}

/// <summary>The cluster volume assigned to one of a task's mounts.</summary>
[OmitEmpty]
internal sealed record DockerVolumeAttachment
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Source { get; set; } = "";

    public string Target { get; set; } = "";
}

/// <summary>A task's attachment to a network.</summary>
internal sealed record DockerNetworkAttachment
{
    public DockerAttachedNetwork Network { get; set; } = new();

    [OmitEmpty]
    public List<string>? Addresses { get; set; }
}

/// <summary>A network as embedded in a task.</summary>
internal sealed record DockerAttachedNetwork : DockerObject
{
    public DockerAttachedNetworkSpec Spec { get; set; } = new();

    public DockerDriver DriverState { get; set; } = new();

    [JsonPropertyName("IPAMOptions")]
    [OmitEmpty]
    public DockerAttachedIpam? IpamOptions { get; set; }
}

/// <summary>A network spec as embedded in a task.</summary>
internal sealed record DockerAttachedNetworkSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public DockerDriver? DriverConfiguration { get; set; }

    [JsonPropertyName("IPv6Enabled")]
    [OmitEmpty]
    public bool Ipv6Enabled { get; set; }

    [OmitEmpty]
    public bool Internal { get; set; }

    [OmitEmpty]
    public bool Attachable { get; set; }

    [OmitEmpty]
    public bool Ingress { get; set; }

    [JsonPropertyName("IPAMOptions")]
    [OmitEmpty]
    public DockerAttachedIpam? IpamOptions { get; set; }

    [OmitEmpty]
    public DockerNetworkSource? ConfigFrom { get; set; }

    [OmitEmpty]
    public string Scope { get; set; } = "";
}

/// <summary>A network's IPAM settings as embedded in a task.</summary>
internal sealed record DockerAttachedIpam
{
    public DockerDriver Driver { get; set; } = new();

    [OmitEmpty]
    public List<DockerAttachedSubnet>? Configs { get; set; }
}

/// <summary>A subnet as embedded in a task.</summary>
[OmitEmpty]
internal sealed record DockerAttachedSubnet
{
    public string Subnet { get; set; } = "";

    public string Range { get; set; } = "";

    public string Gateway { get; set; } = "";
}
