// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Secrets;

/// <summary>A secret. Responses do not contain its data.</summary>
internal sealed record DockerSecret : DockerObject
{
    public DockerSecretSpec Spec { get; set; } = new();
}

/// <summary>The content of a secret.</summary>
internal sealed record DockerSecretSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public byte[]? Data { get; set; }

    /// <summary>Gets or sets the driver that provides the data. Null if the cluster stores the data.</summary>
    [OmitEmpty]
    public DockerDriver? Driver { get; set; }

    /// <summary>Gets or sets the template language. Null if the data is no template.</summary>
    [OmitEmpty]
    public DockerDriver? Templating { get; set; }
}

/// <summary>A config.</summary>
internal sealed record DockerConfig : DockerObject
{
    public DockerConfigSpec Spec { get; set; } = new();
}

/// <summary>The content of a config.</summary>
internal sealed record DockerConfigSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public byte[]? Data { get; set; }

    /// <summary>Gets or sets the template language. Null if the data is no template.</summary>
    [OmitEmpty]
    public DockerDriver? Templating { get; set; }
}
