// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>The resources that a task needs.</summary>
[OmitEmpty]
internal sealed record DockerResourceRequirements
{
    public DockerLimit? Limits { get; set; }

    public DockerResources? Reservations { get; set; }
}

/// <summary>A task's resource limits.</summary>
[OmitEmpty]
internal sealed record DockerLimit
{
    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }

    /// <summary>Gets or sets the maximum number of processes. 0 means no limit.</summary>
    public long Pids { get; set; }
}

/// <summary>The resources provided by a node or reserved by a task.</summary>
[OmitEmpty]
internal sealed record DockerResources
{
    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }

    public List<DockerGenericResource>? GenericResources { get; set; }
}

/// <summary>A resource other than CPU or memory. Exactly one property is set.</summary>
[OmitEmpty]
internal sealed record DockerGenericResource
{
    public DockerNamedResource? NamedResourceSpec { get; set; }

    public DockerDiscreteResource? DiscreteResourceSpec { get; set; }
}

/// <summary>A named instance of a resource.</summary>
[OmitEmpty]
internal sealed record DockerNamedResource
{
    public string Kind { get; set; } = "";

    public string Value { get; set; } = "";
}

/// <summary>A count of interchangeable resource units.</summary>
[OmitEmpty]
internal sealed record DockerDiscreteResource
{
    public string Kind { get; set; } = "";

    public long Value { get; set; }
}

/// <summary>A CPU architecture and an operating system.</summary>
[OmitEmpty]
internal sealed record DockerPlatform
{
    public string Architecture { get; set; } = "";

    [JsonPropertyName("OS")]
    public string Os { get; set; } = "";
}
