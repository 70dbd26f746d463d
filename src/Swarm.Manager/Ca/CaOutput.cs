// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>An output of <see cref="CaCore"/>. <see cref="NodeCaService"/> executes it.</summary>
internal abstract record CaOutput : ReactorOutput
{
    /// <summary>
    /// Sign a certificate request, then report the certificate or the error. Nodes that trust only a former root need the cross
    /// certificates.
    /// </summary>
    public sealed record Sign(string NodeId, ByteString Request, NodeRole Role, Cluster Cluster, ByteString CrossCertificates) : CaOutput;

    /// <summary>Submit a write to the store, then report the result.</summary>
    public sealed record Post(CertificateWrite Write) : CaOutput;
}
