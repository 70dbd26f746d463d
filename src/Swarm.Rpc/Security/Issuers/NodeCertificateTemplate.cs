// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;

namespace Swarm.Security;

/// <summary>The content of a new node certificate.</summary>
/// <param name="RequestPem">The certificate request. Its public key is used. Its subject is ignored.</param>
/// <param name="NodeId">The id of the node, for the common name.</param>
/// <param name="Role">The role of the node, for the organizational unit.</param>
/// <param name="Organization">The id of the cluster, for the organization.</param>
/// <param name="NotBefore">The start of the validity, rounded down to seconds.</param>
/// <param name="NotAfter">The end of the validity, rounded down to seconds.</param>
public sealed record NodeCertificateTemplate(
    ByteString RequestPem, string NodeId, NodeRole Role, string Organization, DateTimeOffset NotBefore, DateTimeOffset NotAfter);
