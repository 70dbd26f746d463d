// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>The resources that a task needs.</summary>
internal sealed record DockerResourceRequirements
{
    [OmitEmpty]
    public DockerLimit? Limits { get; set; }

    [OmitEmpty]
    public DockerResources? Reservations { get; set; }
}

/// <summary>The maximum use of resources.</summary>
internal sealed record DockerLimit
{
    [JsonPropertyName("NanoCPUs")]
    [OmitEmpty]
    public long NanoCpus { get; set; }

    [OmitEmpty]
    public long MemoryBytes { get; set; }

    /// <summary>Gets or sets the maximum number of processes. 0 means no limit.</summary>
    [OmitEmpty]
    public long Pids { get; set; }
}

/// <summary>Amounts of resources, of a node or for a task.</summary>
internal sealed record DockerResources
{
    [JsonPropertyName("NanoCPUs")]
    [OmitEmpty]
    public long NanoCpus { get; set; }

    [OmitEmpty]
    public long MemoryBytes { get; set; }

    [OmitEmpty]
    public List<DockerGenericResource>? GenericResources { get; set; }
}

/// <summary>A resource other than CPU and memory. One property is set.</summary>
internal sealed record DockerGenericResource
{
    [OmitEmpty]
    public DockerNamedResource? NamedResourceSpec { get; set; }

    [OmitEmpty]
    public DockerDiscreteResource? DiscreteResourceSpec { get; set; }
}

/// <summary>One named item of a resource.</summary>
internal sealed record DockerNamedResource
{
    [OmitEmpty]
    public string Kind { get; set; } = "";

    [OmitEmpty]
    public string Value { get; set; } = "";
}

/// <summary>A number of equal items of a resource.</summary>
internal sealed record DockerDiscreteResource
{
    [OmitEmpty]
    public string Kind { get; set; } = "";

    [OmitEmpty]
    public long Value { get; set; }
}

/// <summary>A processor architecture and an operating system.</summary>
internal sealed record DockerPlatform
{
    [OmitEmpty]
    public string Architecture { get; set; } = "";

    [JsonPropertyName("OS")]
    [OmitEmpty]
    public string Os { get; set; } = "";
}
