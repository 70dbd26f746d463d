// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc.Internal;

/// <summary>The public details of a CA certificate.</summary>
/// <param name="Subject">The DER-encoded subject.</param>
/// <param name="PublicKey">The public key, as a DER-encoded SubjectPublicKeyInfo.</param>
/// <param name="NotAfter">The expiration time.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateAuthorityInfo(ByteString Subject, ByteString PublicKey, DateTimeOffset NotAfter)
{
    /// <summary>Checks whether this CA issued a node's certificate, based on what the node reports each time it opens a session.</summary>
    /// <param name="node">The node, from the cluster state.</param>
    /// <returns>True if the node reported this CA; false if it reported another or none.</returns>
    public bool IsIssuerOf(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Description?.TlsInfo is { } tls && tls.CertIssuerSubject.Equals(Subject) && tls.CertIssuerPublicKey.Equals(PublicKey);
    }
}
