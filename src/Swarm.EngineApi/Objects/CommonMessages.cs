// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>The response to a create request.</summary>
internal sealed record DockerCreated
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";
}

/// <summary>The properties common to all stored objects, which are serialized first.</summary>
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

/// <summary>The object version, which must be sent with every update.</summary>
internal sealed record DockerObjectVersion
{
    [OmitEmpty]
    public ulong Index { get; set; }
}

/// <summary>A network, log, secret or volume driver and its options.</summary>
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

    /// <summary>Gets or sets the DER-encoded issuer name.</summary>
    public byte[]? CertIssuerSubject { get; set; }

    /// <summary>Gets or sets the issuer's DER-encoded public key.</summary>
    public byte[]? CertIssuerPublicKey { get; set; }
}

/// <summary>The network from which another network inherits its configuration.</summary>
internal sealed record DockerNetworkSource
{
    public string Network { get; set; } = "";
}
