// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>The body of an error response.</summary>
internal sealed record DockerError
{
    [JsonPropertyName("message")]
    public string Message { get; set; } = "";
}

/// <summary>The response after an object was created.</summary>
internal sealed record DockerCreated
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";
}

/// <summary>The version of an object. An update must contain it.</summary>
internal sealed record DockerObjectVersion
{
    [OmitEmpty]
    public ulong Index { get; set; }
}

/// <summary>A driver for networks, logs, secrets or volumes, and its options.</summary>
internal sealed record DockerDriver
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Options { get; set; }
}

/// <summary>The certificates that a node or the cluster uses.</summary>
internal sealed record DockerTlsInfo
{
    /// <summary>Gets or sets the root certificates in PEM format.</summary>
    [OmitEmpty]
    public string TrustRoot { get; set; } = "";

    /// <summary>Gets or sets the name of the issuer in DER format.</summary>
    [OmitEmpty]
    public byte[]? CertIssuerSubject { get; set; }

    /// <summary>Gets or sets the public key of the issuer in DER format.</summary>
    [OmitEmpty]
    public byte[]? CertIssuerPublicKey { get; set; }
}
