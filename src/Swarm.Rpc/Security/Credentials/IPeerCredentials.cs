// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;

namespace Swarm.Rpc.Internal;

/// <summary>The immutable credentials of a node or client.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IPeerCredentials
{
    /// <summary>Gets the certificate and its key.</summary>
    CertificateKeyPair Pair { get; }

    /// <summary>Gets the PEM-encoded trusted root certificates.</summary>
    ByteString RootPem { get; }
}
