// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Describes what a task runs and where it can run.</summary>
internal sealed record DockerTaskSpec
{
    [OmitEmpty]
    public DockerContainerSpec? ContainerSpec { get; set; }

    [OmitEmpty]
    public DockerPluginSpec? PluginSpec { get; set; }

    [OmitEmpty]
    public DockerNetworkAttachmentSpec? NetworkAttachmentSpec { get; set; }

    [OmitEmpty]
    public DockerResourceRequirements? Resources { get; set; }

    [OmitEmpty]
    public DockerRestartPolicy? RestartPolicy { get; set; }

    [OmitEmpty]
    public DockerPlacement? Placement { get; set; }

    [OmitEmpty]
    public List<DockerNetworkAttachmentConfig>? Networks { get; set; }

    [OmitEmpty]
    public DockerDriver? LogDriver { get; set; }

    public ulong ForceUpdate { get; set; }

    /// <summary>
    /// Gets or sets the runtime: <c>container</c>, <c>plugin</c>, <c>attachment</c>, or one of this project's workload kinds.
    /// </summary>
    [OmitEmpty]
    public string Runtime { get; set; } = "";
}

/// <summary>Identifies a standalone container attached to a cluster network.</summary>
internal sealed record DockerNetworkAttachmentSpec
{
    [JsonPropertyName("ContainerID")]
    public string ContainerId { get; set; } = "";
}

/// <summary>A Docker Engine plugin that a service installs on every node.</summary>
[OmitEmpty]
internal sealed record DockerPluginSpec
{
    [JsonPropertyName("name")]
    public string Name { get; set; } = "";

    [JsonPropertyName("remote")]
    public string Remote { get; set; } = "";

    [JsonPropertyName("privileges")]
    public List<DockerPluginPrivilege>? Privileges { get; set; }

    [JsonPropertyName("disabled")]
    public bool Disabled { get; set; }

    [JsonPropertyName("env")]
    public List<string>? Env { get; set; }
}

/// <summary>A privilege that a plugin needs.</summary>
[OmitEmpty]
internal sealed record DockerPluginPrivilege
{
    [JsonPropertyName("name")]
    public string Name { get; set; } = "";

    [JsonPropertyName("description")]
    public string Description { get; set; } = "";

    [JsonPropertyName("value")]
    public List<string>? Value { get; set; }
}

/// <summary>The policy for restarting tasks that have exited. Durations are in nanoseconds.</summary>
[OmitEmpty]
internal sealed record DockerRestartPolicy
{
    /// <summary>Gets or sets the time when a task restarts: <c>none</c>, <c>on-failure</c> or <c>any</c>.</summary>
    public string Condition { get; set; } = "";

    public long? Delay { get; set; }

    public ulong? MaxAttempts { get; set; }

    public long? Window { get; set; }
}

/// <summary>Task placement rules.</summary>
[OmitEmpty]
internal sealed record DockerPlacement
{
    public List<string>? Constraints { get; set; }

    public List<DockerPlacementPreference>? Preferences { get; set; }

    public ulong MaxReplicas { get; set; }

    public List<DockerPlatform>? Platforms { get; set; }
}

/// <summary>A task placement preference.</summary>
internal sealed record DockerPlacementPreference
{
    public DockerSpreadOver? Spread { get; set; }
}

/// <summary>Distributes tasks evenly over the values of a label.</summary>
internal sealed record DockerSpreadOver
{
    public string SpreadDescriptor { get; set; } = "";
}
