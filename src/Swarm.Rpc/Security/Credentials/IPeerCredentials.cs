// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;

namespace Swarm.Rpc.Internal;

/// <summary>The credentials of one side of a connection: of a node or of a client. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IPeerCredentials
{
    /// <summary>Gets the certificate and its key.</summary>
    CertificateKeyPair Pair { get; }

    /// <summary>Gets the trusted root certificates, in PEM.</summary>
    ByteString RootPem { get; }
}
