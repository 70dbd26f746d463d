// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Security;

/// <summary>
/// Requests certificates from a certificate authority outside of the cluster. The managers then do not need the key of the root
/// certificate. Implementations are thread-safe.
/// </summary>
internal interface IExternalAuthority
{
    /// <summary>Checks whether the server of an authority is reachable and trusted.</summary>
    /// <param name="address">The address from the settings of the cluster.</param>
    /// <param name="rootPem">The root certificates to which the certificate of the server must belong, in PEM.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>A task that completes if the server responds.</returns>
    /// <exception cref="SwarmException">The server does not respond, or it is not trusted.</exception>
    Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken);

    /// <summary>Requests a certificate.</summary>
    /// <param name="address">The address from the settings of the cluster.</param>
    /// <param name="rootPem">The root certificates to which the certificate of the server must belong, in PEM.</param>
    /// <param name="request">The content of the certificate.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: the authority rejected the request, and would reject it again. Other codes: try again
    /// later.
    /// </exception>
    Task<ByteString> SignAsync(Uri address, ByteString rootPem, ExternalCertificateRequest request, CancellationToken cancellationToken);
}

/// <summary>A request to an <see cref="IExternalAuthority"/>.</summary>
/// <param name="RequestPem">The certificate request. Its public key is used.</param>
/// <param name="Subject">The subject of the new certificate. Null: the subject of the certificate request.</param>
/// <param name="ServerNames">The DNS names of the new certificate. Empty for a client.</param>
/// <param name="IsAuthority">True if the new certificate must be able to sign other certificates.</param>
internal sealed record ExternalCertificateRequest(
    ByteString RequestPem,
    CertificateSubject? Subject,
    IReadOnlyList<string> ServerNames,
    bool IsAuthority = false
)
{
    public static ExternalCertificateRequest ForNode(ByteString requestPem, string nodeId, NodeRole role, string organization)
    {
        var subject = new CertificateSubject(organization, SwarmRoleNames.OrganizationalUnit(role), nodeId);
        return new ExternalCertificateRequest(requestPem, subject, subject.ServerNames);
    }
}
