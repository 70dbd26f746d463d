// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>The immutable credentials of a node or client.</summary>
internal interface IPeerCredentials
{
    /// <summary>Gets the certificate and its key.</summary>
    CertificateKeyPair Pair { get; }

    /// <summary>Gets the PEM-encoded trusted root certificates.</summary>
    ByteString RootPem { get; }
}
