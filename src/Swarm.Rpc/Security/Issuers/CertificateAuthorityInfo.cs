// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc.Internal;

/// <summary>The content of a certificate that can sign other certificates. It contains no secrets.</summary>
/// <param name="Subject">The subject, in DER.</param>
/// <param name="PublicKey">The public key, as SubjectPublicKeyInfo in DER.</param>
/// <param name="NotAfter">The end of the validity.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateAuthorityInfo(ByteString Subject, ByteString PublicKey, DateTimeOffset NotAfter)
{
    /// <summary>
    /// Checks whether a node reported that this authority issued its certificate. Nodes report this each time they open a session.
    /// </summary>
    /// <param name="node">The node, from the cluster state.</param>
    /// <returns>True if the node uses a certificate of this authority. False if not, or if the node has reported nothing.</returns>
    public bool IsIssuerOf(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Description?.TlsInfo is { } tls && tls.CertIssuerSubject.Equals(Subject) && tls.CertIssuerPublicKey.Equals(PublicKey);
    }
}
