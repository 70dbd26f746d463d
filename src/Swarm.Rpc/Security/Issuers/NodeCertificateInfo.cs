// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc;

/// <summary>The public details of a node certificate.</summary>
/// <param name="NodeId">The node ID, from the common name.</param>
/// <param name="Role">The node's role, from the organizational unit.</param>
/// <param name="Organization">The cluster ID.</param>
/// <param name="NotBefore">The start of the validity period.</param>
/// <param name="NotAfter">The end of the validity period.</param>
/// <param name="IssuerSubject">The issuer's DER-encoded subject.</param>
/// <param name="IssuerPublicKey">
/// The issuer's public key as a DER-encoded SubjectPublicKeyInfo, or empty if the issuer is not among the given roots or intermediates.
/// </param>
internal sealed record NodeCertificateInfo(
    string NodeId,
    NodeRole Role,
    string Organization,
    DateTimeOffset NotBefore,
    DateTimeOffset NotAfter,
    ByteString IssuerSubject,
    ByteString IssuerPublicKey
);
