// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// A certificate or a certificate request, with its private key. Immutable. <see cref="object.ToString"/> never returns the key.
/// </summary>
/// <param name="certificatePem">The certificate or request in PEM.</param>
/// <param name="keyPem">The private key in PEM (PKCS#8).</param>
public sealed class CertificateKeyPair(ByteString certificatePem, ByteString keyPem)
{
    /// <summary>Gets the certificate or the request in PEM.</summary>
    public ByteString CertificatePem { get; } = certificatePem;

    /// <summary>Gets the private key in PEM. This is a secret.</summary>
    public ByteString KeyPem { get; } = keyPem;
}
