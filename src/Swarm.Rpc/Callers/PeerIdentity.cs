// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>The identity of a connection's remote peer, as reported by the transport. It does not imply any permissions.</summary>
/// <param name="Subject">
/// The peer's certificate subject, or null if it has no certificate. The transport has already validated the certificate against the
/// cluster's root CA.
/// </param>
/// <param name="NotAfter">The certificate's expiration time.</param>
/// <param name="RemoteAddress">IP:PORT or a host name, or empty if unknown.</param>
/// <param name="IsLocal">True if the connection came over the control socket or from this process.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PeerIdentity(CertificateSubject? Subject, DateTimeOffset NotAfter, string RemoteAddress, bool IsLocal = false)
{
    /// <summary>
    /// Gets the certificate digest (see <see cref="PemCertificates.GetDigest"/>), or an empty string if the peer has no certificate.
    /// </summary>
    public string CertificateDigest { get; init; } = "";

    /// <summary>Gets the time at which the certificate becomes valid.</summary>
    public DateTimeOffset NotBefore { get; init; }

    /// <summary>
    /// Gets whether the certificate was accepted only because it is the latest one issued to the node. If expired, it can be used only for
    /// renewal.
    /// </summary>
    public bool IsLatestCertificate { get; init; }
}
