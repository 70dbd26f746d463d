// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Secrets;

/// <summary>A secret or a config.</summary>
internal sealed record DockerData<TSpec> : DockerObject
    where TSpec : DockerConfigSpec
{
    public TSpec? Spec { get; set; }
}

/// <summary>The content of a config.</summary>
internal record DockerConfigSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public byte[]? Data { get; set; }

    /// <summary>Gets or sets the template language, or null if the data is not a template.</summary>
    [JsonPropertyOrder(2)]
    [OmitEmpty]
    public DockerDriver? Templating { get; set; }
}

/// <summary>The content of a secret.</summary>
internal sealed record DockerSecretSpec : DockerConfigSpec
{
    /// <summary>Gets or sets the driver that provides the data, or null if the data is stored in the cluster.</summary>
    [JsonPropertyOrder(1)]
    [OmitEmpty]
    public DockerDriver? Driver { get; set; }
}
