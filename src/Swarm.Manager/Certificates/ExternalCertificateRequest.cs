// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>A request to an <see cref="IExternalCaClient"/>.</summary>
/// <param name="RequestPem">The certificate request, which supplies the public key.</param>
/// <param name="Subject">The new certificate's subject, or null to use the subject in the request.</param>
/// <param name="ServerNames">The DNS names of the new certificate. Empty for a client.</param>
/// <param name="IsCa">True if the new certificate must be able to sign other certificates.</param>
internal sealed record ExternalCertificateRequest(
    ByteString RequestPem,
    CertificateSubject? Subject,
    IReadOnlyList<string> ServerNames,
    bool IsCa = false
)
{
    /// <summary>Creates a request for a node certificate.</summary>
    public static ExternalCertificateRequest ForNode(ByteString requestPem, string nodeId, NodeRole role, string organization)
    {
        var subject = new CertificateSubject(organization, SwarmRoleNames.OrganizationalUnit(role), nodeId);
        return new ExternalCertificateRequest(requestPem, subject, subject.ServerNames);
    }
}
