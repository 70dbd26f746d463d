// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>The response after an object was created.</summary>
internal sealed record DockerCreated
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";
}

/// <summary>The first properties of each stored object.</summary>
internal abstract record DockerObject
{
    [JsonPropertyName("ID")]
    [JsonPropertyOrder(-1)]
    public string Id { get; set; } = "";

    [JsonPropertyOrder(-1)]
    public DockerObjectVersion Version { get; set; } = new();

    [JsonPropertyOrder(-1)]
    public string CreatedAt { get; set; } = "";

    [JsonPropertyOrder(-1)]
    public string UpdatedAt { get; set; } = "";
}

/// <summary>The version of an object. An update must contain it.</summary>
internal sealed record DockerObjectVersion
{
    [OmitEmpty]
    public ulong Index { get; set; }
}

/// <summary>A driver for networks, logs, secrets or volumes, and its options.</summary>
[OmitEmpty]
internal sealed record DockerDriver
{
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Options { get; set; }
}

/// <summary>The certificates that a node or the cluster uses.</summary>
[OmitEmpty]
internal sealed record DockerTlsInfo
{
    /// <summary>Gets or sets the root certificates in PEM format.</summary>
    public string TrustRoot { get; set; } = "";

    /// <summary>Gets or sets the name of the issuer in DER format.</summary>
    public byte[]? CertIssuerSubject { get; set; }

    /// <summary>Gets or sets the public key of the issuer in DER format.</summary>
    public byte[]? CertIssuerPublicKey { get; set; }
}

/// <summary>The network whose settings another network uses.</summary>
internal sealed record DockerNetworkSource
{
    public string Network { get; set; } = "";
}
