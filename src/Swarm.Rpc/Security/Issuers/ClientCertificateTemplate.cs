// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Security;

/// <summary>The content of a new client certificate. A client is a program that may call the control API but is not a node.</summary>
/// <param name="RequestPem">The certificate request. Its public key is used. Its subject is ignored.</param>
/// <param name="ClientId">The id of the client, for the common name.</param>
/// <param name="IsReadOnly">Whether the client may only read. This selects the organizational unit.</param>
/// <param name="Organization">The id of the cluster, for the organization.</param>
/// <param name="NotBefore">The start of the validity, rounded down to seconds.</param>
/// <param name="NotAfter">The end of the validity, rounded down to seconds.</param>
public sealed record ClientCertificateTemplate(
    ByteString RequestPem, string ClientId, bool IsReadOnly, string Organization, DateTimeOffset NotBefore, DateTimeOffset NotAfter)
{
    internal CertificateSubject Subject =>
        new(Organization, IsReadOnly ? SwarmRoleNames.ReadOnlyClient : SwarmRoleNames.Client, ClientId);
}
