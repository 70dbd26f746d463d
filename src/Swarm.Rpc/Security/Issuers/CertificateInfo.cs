// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc.Internal;

/// <summary>The subject and validity period of a certificate for any role.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="NotBefore">The start of the validity period.</param>
/// <param name="NotAfter">The end of the validity period.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateInfo(CertificateSubject Subject, DateTimeOffset NotBefore, DateTimeOffset NotAfter);
