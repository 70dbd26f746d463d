// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// Creates and reads keys, certificate requests, certificates and token secrets. Implementations are thread-safe unless their documentation
/// says otherwise.
/// </summary>
/// <remarks>All other code treats the results as opaque PEM text, so that simulations can replace the cryptography.</remarks>
public abstract class CertificateIssuer
{
    /// <summary>
    /// Gets the issuer that uses ECDSA P-256, SHA-256 and the operating system's random number generator. Its certificates are
    /// interoperable with SwarmKit nodes.
    /// </summary>
    public static CertificateIssuer Default { get; } = new OperatingSystemCertificateIssuer();

    /// <summary>Creates a root certificate, valid for 20 years, and its key.</summary>
    /// <returns>The root certificate and its key.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateKeyPair CreateRoot(DateTimeOffset now);

    /// <summary>Generates a node key and a matching certificate request.</summary>
    /// <returns>The request and the key.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateKeyPair CreateRequest();

    /// <summary>Validates a certificate request so that it can be rejected before anything is stored.</summary>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: the request is malformed, has an invalid signature, or uses a weak key.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract void CheckRequest(ByteString requestPem);

    /// <summary>Issues a node or client certificate. Client certificates cannot be used for server authentication.</summary>
    /// <param name="root">The root certificate and its key.</param>
    /// <param name="requestPem">The certificate request. Only its public key is used.</param>
    /// <param name="subject">The holder's cluster, role (<see cref="SwarmRoleNames"/>) and ID.</param>
    /// <param name="notBefore">The start of the validity period.</param>
    /// <param name="notAfter">The end of the validity period.</param>
    /// <param name="crossCertificatesPem">The cross certificates that chain to previous roots. Can be null or empty.</param>
    /// <returns>The PEM-encoded certificate.</returns>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: the certificate request is invalid. FailedPrecondition: the root key does not match the root certificate.
    /// </exception>
    internal abstract ByteString Issue(
        CertificateKeyPair root,
        ByteString requestPem,
        CertificateSubject subject,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        ByteString? crossCertificatesPem = null
    );

    /// <summary>Parses a node certificate without checking whether it is trusted.</summary>
    /// <param name="certificatePem">The certificate, optionally followed by intermediates.</param>
    /// <param name="rootPem">The cluster's root certificates, which are searched along with the intermediates to find the issuer.</param>
    /// <returns>The certificate details.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: the input is not a node certificate.</exception>
    internal abstract NodeCertificateInfo Read(ByteString certificatePem, ByteString rootPem);

    /// <summary>Reads the subject and validity period of a certificate for any role, without checking whether it is trusted.</summary>
    /// <param name="certificatePem">The certificate, optionally followed by intermediates.</param>
    /// <returns>The subject and validity period.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: the input is not a certificate.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateInfo ReadSubject(ByteString certificatePem);

    /// <summary>Verifies that a certificate chains to one of the roots and is currently valid.</summary>
    /// <param name="certificatePem">The certificate, optionally followed by intermediates.</param>
    /// <param name="rootPem">One or more root certificates.</param>
    /// <exception cref="Core.SwarmException">Unauthenticated: the certificate is not trusted. The message contains the reason.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract void Verify(ByteString certificatePem, ByteString rootPem, DateTimeOffset now);

    /// <summary>Checks whether a private key matches a certificate.</summary>
    /// <param name="certificatePem">The PEM text. Only its first certificate is used.</param>
    /// <returns>True if they match; false if they do not or either is malformed.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract bool MatchesKey(ByteString certificatePem, ByteString keyPem);

    /// <summary>
    /// Detects corruption by verifying signatures, since a certificate with a flipped bit often still parses. Validity periods are ignored.
    /// </summary>
    /// <param name="rootPem">One or more root certificates. As in SwarmKit, each must be self-signed.</param>
    /// <param name="certificatePem">
    /// An additional certificate to check, or null. Being issued by a different root does not count as corruption.
    /// </param>
    /// <returns>A description of the corruption, or null if none was found. The default implementation returns null.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual string? FindCorruption(ByteString rootPem, ByteString? certificatePem) => null;

    /// <summary>Parses a CA certificate without checking whether it is trusted.</summary>
    /// <param name="caPem">The certificate.</param>
    /// <returns>The certificate details.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: the input is not a single CA certificate.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateAuthorityInfo ReadCaCertificate(ByteString caPem);

    /// <summary>Cross-signs another CA's certificate so that peers that trust the signing CA also trust the other.</summary>
    /// <param name="root">The signing CA's certificate and key.</param>
    /// <param name="caPem">The CA certificate to cross-sign.</param>
    /// <returns>The PEM-encoded cross certificate, which has the other CA's subject, public key and validity period.</returns>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: the input is not a CA certificate. FailedPrecondition: the root key does not match the root certificate.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ByteString CrossSign(CertificateKeyPair root, ByteString caPem);

    /// <summary>Creates a certificate request with a CA's key and subject, for another CA to sign.</summary>
    /// <param name="ca">The CA's certificate and key.</param>
    /// <returns>The PEM-encoded certificate request.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: the certificate or the key is not valid.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ByteString CreateCaRequest(CertificateKeyPair ca);

    /// <summary>Generates a join token secret.</summary>
    /// <returns><see cref="JoinToken.SecretBytes"/> random bytes.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract byte[] CreateTokenSecret();

    /// <summary>
    /// Derives a 32-byte key from a user-chosen secret, using a deliberately slow algorithm to resist brute-force attacks.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract byte[] DeriveKey(string secret, ReadOnlySpan<byte> purpose);
}
