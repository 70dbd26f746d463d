// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The identity of the other side of a connection, as the transport reports it. It says nothing about the permissions of the peer.
/// </summary>
/// <param name="Subject">
/// The subject of the peer's certificate. The transport has already validated the certificate against the root of the cluster. Null if the
/// peer has no certificate.
/// </param>
/// <param name="NotAfter">The expiry time of that certificate.</param>
/// <param name="RemoteAddress">IP:PORT or a host name. Empty if it is unknown.</param>
/// <param name="IsLocal">True if the connection came over the control socket or from this process.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PeerIdentity(CertificateSubject? Subject, DateTimeOffset NotAfter, string RemoteAddress, bool IsLocal = false)
{
    /// <summary>
    /// Gets the digest of the certificate, from <see cref="PemCertificates.GetDigest"/>. Empty for a peer without a certificate.
    /// </summary>
    public string CertificateDigest { get; init; } = "";

    /// <summary>Gets the start of the validity of the certificate.</summary>
    public DateTimeOffset NotBefore { get; init; }

    /// <summary>
    /// Gets whether the certificate was accepted only because it is the last certificate that the cluster issued to the node. If it has
    /// expired, the node can only renew it.
    /// </summary>
    public bool IsLastCertificate { get; init; }
}
