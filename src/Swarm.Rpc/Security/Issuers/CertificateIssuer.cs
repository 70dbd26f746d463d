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
/// <remarks>
/// <see cref="OperatingSystemCertificateIssuer"/> uses real cryptography. <see cref="SimulatedCertificateIssuer"/> is for simulations. All
/// other code treats the results as opaque PEM text.
/// </remarks>
public abstract class CertificateIssuer
{
    /// <summary>Creates a root certificate with its key. It is valid for 20 years.</summary>
    /// <returns>The root certificate and its key.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateKeyPair CreateRoot(DateTimeOffset now);

    /// <summary>Creates a key for a node and a certificate request for this key.</summary>
    /// <returns>The request and the key.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateKeyPair CreateRequest();

    /// <summary>Checks a certificate request. Use it to reject an invalid request before anything is stored.</summary>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: this is not a certificate request, its signature is wrong, or its key is too weak.
    /// </exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract void CheckRequest(ByteString requestPem);

    /// <summary>Issues the certificate of a node or a client. The certificate of a client cannot be used as a server certificate.</summary>
    /// <param name="root">The root certificate and its key.</param>
    /// <param name="requestPem">The certificate request. Only its public key is used.</param>
    /// <param name="subject">The cluster, the role (<see cref="SwarmRoleNames"/>) and the id of the owner.</param>
    /// <param name="notBefore">The start of the validity.</param>
    /// <param name="notAfter">The end of the validity.</param>
    /// <param name="crossCertificatesPem">The cross certificates that lead to former roots. Null or empty if there are none.</param>
    /// <returns>The certificate in PEM.</returns>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: the certificate request is not valid. FailedPrecondition: the root key does not belong to the root certificate.
    /// </exception>
    internal abstract ByteString Issue(
        CertificateKeyPair root,
        ByteString requestPem,
        CertificateSubject subject,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        ByteString? crossCertificatesPem = null
    );

    /// <summary>Reads a node certificate. Does not check whether it is trusted.</summary>
    /// <param name="certificatePem">The certificate. Intermediate certificates can follow it.</param>
    /// <param name="rootPem">
    /// The root certificates of the cluster. The issuer is one of them, or one of the intermediate certificates.
    /// </param>
    /// <returns>The content of the certificate.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: this is not a node certificate.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract NodeCertificateInfo Read(ByteString certificatePem, ByteString rootPem);

    /// <summary>Reads the subject and the validity of a certificate with any role. Does not check whether it is trusted.</summary>
    /// <param name="certificatePem">The certificate. Intermediate certificates can follow it.</param>
    /// <returns>The subject and the validity.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: this is not a certificate.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateInfo ReadSubject(ByteString certificatePem);

    /// <summary>Verifies that a certificate was issued under one of the roots and is valid now.</summary>
    /// <param name="certificatePem">The certificate. Intermediate certificates can follow it.</param>
    /// <param name="rootPem">One or more root certificates.</param>
    /// <exception cref="Core.SwarmException">Unauthenticated: the certificate is not trusted. The message contains the reason.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract void Verify(ByteString certificatePem, ByteString rootPem, DateTimeOffset now);

    /// <summary>Checks whether a private key belongs to a certificate.</summary>
    /// <param name="certificatePem">The certificate. It must be the first certificate in the text.</param>
    /// <returns>True if they belong together. False if not, or if one of the texts is not valid.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract bool IsKeyOf(ByteString certificatePem, ByteString keyPem);

    /// <summary>Looks for signatures that are not valid. A certificate with a changed bit can often still be read. Ignores the clock.</summary>
    /// <param name="rootPem">One or more root certificates. Each of them must be self-signed, as in SwarmKit.</param>
    /// <param name="certificatePem">A certificate to check too, or null. It is not damaged just because another root has issued it.</param>
    /// <returns>What is wrong. Null if nothing was found, which is always so by default.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual string? FindDamage(ByteString rootPem, ByteString? certificatePem) => null;

    /// <summary>Reads the certificate of a certificate authority. Does not check whether it is trusted.</summary>
    /// <param name="authorityPem">The certificate.</param>
    /// <returns>The content of the certificate.</returns>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: this is not exactly one certificate, or it may not sign other certificates.
    /// </exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract CertificateAuthorityInfo ReadAuthority(ByteString authorityPem);

    /// <summary>
    /// Signs the certificate of another authority. With the result, a peer that trusts only the first authority also trusts the other one.
    /// </summary>
    /// <param name="root">The authority that signs, with its key.</param>
    /// <param name="authorityPem">The certificate of the other authority.</param>
    /// <returns>The cross certificate in PEM. It has the subject, the public key and the validity of the other authority.</returns>
    /// <exception cref="Core.SwarmException">
    /// InvalidArgument: this is not the certificate of an authority. FailedPrecondition: the root key does not belong to the root
    /// certificate.
    /// </exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ByteString CrossSign(CertificateKeyPair root, ByteString authorityPem);

    /// <summary>Creates a certificate request with the key and the subject of an authority. Another authority can sign it.</summary>
    /// <param name="authority">The certificate of the authority, with its key.</param>
    /// <returns>The certificate request in PEM.</returns>
    /// <exception cref="Core.SwarmException">InvalidArgument: the certificate or the key is not valid.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ByteString CreateAuthorityRequest(CertificateKeyPair authority);

    /// <summary>Creates the secret of a join token.</summary>
    /// <returns><see cref="JoinToken.SecretBytes"/> random bytes.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract byte[] CreateTokenSecret();

    /// <summary>Derives a key of 32 bytes from a secret that a person has chosen. Each guess of the secret is expensive.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract byte[] DeriveKey(string secret, ReadOnlySpan<byte> purpose);
}
