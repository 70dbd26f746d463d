// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Rpc.Internal;

/// <summary>The subject and the validity of a certificate, for any role.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="NotBefore">The start of the validity.</param>
/// <param name="NotAfter">The end of the validity.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateInfo(CertificateSubject Subject, DateTimeOffset NotBefore, DateTimeOffset NotAfter);
