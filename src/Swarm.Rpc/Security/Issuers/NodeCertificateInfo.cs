// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc.Internal;

/// <summary>The content of a node certificate. It contains no secrets.</summary>
/// <param name="NodeId">The id of the node, from the common name.</param>
/// <param name="Role">The role of the node, from the organizational unit.</param>
/// <param name="Organization">The id of the cluster.</param>
/// <param name="NotBefore">The start of the validity.</param>
/// <param name="NotAfter">The end of the validity.</param>
/// <param name="IssuerSubject">The subject of the issuer, in DER.</param>
/// <param name="IssuerPublicKey">
/// The public key of the issuer, as SubjectPublicKeyInfo in DER. Empty if the issuer is neither one of the given roots nor one of the
/// certificates that follow the node certificate.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeCertificateInfo(
    string NodeId,
    NodeRole Role,
    string Organization,
    DateTimeOffset NotBefore,
    DateTimeOffset NotAfter,
    ByteString IssuerSubject,
    ByteString IssuerPublicKey
);
