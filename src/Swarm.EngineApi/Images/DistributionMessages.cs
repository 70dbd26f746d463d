// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Images;

/// <summary>An image in a registry.</summary>
internal sealed record DockerDistribution
{
    public DockerDescriptor Descriptor { get; set; } = new();

    public List<DockerImagePlatform>? Platforms { get; set; }
}

/// <summary>The manifest of an image. Its digest identifies the exact content.</summary>
internal sealed record DockerDescriptor
{
    [JsonPropertyName("mediaType")]
    public string MediaType { get; set; } = "";

    [JsonPropertyName("digest")]
    public string Digest { get; set; } = "";

    [JsonPropertyName("size")]
    public long Size { get; set; }
}

/// <summary>A platform on which an image runs.</summary>
internal sealed record DockerImagePlatform
{
    [JsonPropertyName("architecture")]
    public string Architecture { get; set; } = "";

    [JsonPropertyName("os")]
    public string Os { get; set; } = "";

    [JsonPropertyName("variant")]
    [OmitEmpty]
    public string Variant { get; set; } = "";
}
