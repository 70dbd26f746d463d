// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// An immutable certificate or certificate request, together with its private key. <see cref="object.ToString"/> never reveals the key.
/// </summary>
/// <param name="certificatePem">The PEM-encoded certificate or request.</param>
/// <param name="keyPem">The PEM-encoded PKCS#8 private key.</param>
public sealed class CertificateKeyPair(ByteString certificatePem, ByteString keyPem)
{
    /// <summary>Gets the PEM-encoded certificate or request.</summary>
    public ByteString CertificatePem { get; } = certificatePem;

    /// <summary>Gets the PEM-encoded private key. Treat it as a secret.</summary>
    public ByteString KeyPem { get; } = keyPem;
}
