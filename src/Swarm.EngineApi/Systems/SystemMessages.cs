// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Systems;

/// <summary>The server's version information.</summary>
internal sealed record DockerVersion
{
    public DockerPlatformName Platform { get; set; } = new();

    [OmitEmpty]
    public List<DockerComponent>? Components { get; set; }

    public string Version { get; set; } = "";

    public string ApiVersion { get; set; } = "";

    [JsonPropertyName("MinAPIVersion")]
    [OmitEmpty]
    public string MinApiVersion { get; set; } = "";

    public string GitCommit { get; set; } = "";

    public string GoVersion { get; set; } = "";

    public string Os { get; set; } = "";

    public string Arch { get; set; } = "";

    [OmitEmpty]
    public string KernelVersion { get; set; } = "";

    [OmitEmpty]
    public bool Experimental { get; set; }

    [OmitEmpty]
    public string BuildTime { get; set; } = "";
}

/// <summary>The server's product name.</summary>
internal sealed record DockerPlatformName
{
    public string Name { get; set; } = "";
}

/// <summary>A separately versioned server component.</summary>
internal sealed record DockerComponent
{
    public string Name { get; set; } = "";

    public string Version { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Details { get; set; }
}

/// <summary>The disk usage of a node without an engine.</summary>
internal sealed record DockerDiskUsage
{
    public long LayersSize { get; set; }

    public List<string> Images { get; set; } = [];

    public List<string> Containers { get; set; } = [];

    public List<JsonElement> Volumes { get; set; } = [];

    public List<string> BuildCache { get; set; } = [];
}
