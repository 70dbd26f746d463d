// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Security;

/// <summary>The credentials of one side of a connection: of a node or of a client. Immutable.</summary>
internal interface IPeerCredentials
{
    CertificateKeyPair Pair { get; }

    /// <summary>Gets the trusted root certificates, in PEM.</summary>
    ByteString RootPem { get; }
}
