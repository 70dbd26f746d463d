// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.Versioning;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Unix;

/// <summary>Loads private keys and prepares them for the platform's TLS library. This class is thread-safe.</summary>
/// <remarks>
/// Windows performs TLS handshakes out of process and rejects in-memory keys, so they must be written to the Windows key store. On macOS,
/// .NET stores each key in a temporary keychain. These files remain until the certificate is disposed. Because finalizers do not run at
/// process exit, this class disposes the certificates at that point.
/// </remarks>
public static class TlsKeys
{
    // Keyed by certificate hash. On Windows, .NET caches credentials by hash, so a duplicate certificate must not replace the original's
    // key.
    private static readonly Dictionary<string, X509Certificate2> Stored = new(StringComparer.Ordinal);

    static TlsKeys() => AppDomain.CurrentDomain.ProcessExit += static (_, _) => DeleteAll();

    /// <summary>Gets the TLS versions to enable: 1.2 and 1.3, except on macOS, where .NET servers only support 1.2.</summary>
    public static SslProtocols Protocols => OperatingSystem.IsMacOS() ? SslProtocols.Tls12 : SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Prepares a certificate for use with TLS.</summary>
    /// <param name="certificate">A certificate with a private key. Do not dispose it or the returned certificate.</param>
    /// <exception cref="CryptographicException">Windows cannot save the key in either the user or the machine key store.</exception>
    public static X509Certificate2 Prepare(X509Certificate2 certificate) =>
        OperatingSystem.IsWindows() && IsOnlyInMemory(certificate) ? Store(certificate, Import) : certificate;

    /// <summary>
    /// Like <see cref="Prepare"/>, but takes ownership of a certificate that the caller loaded. Its key is deleted at process exit.
    /// </summary>
    public static X509Certificate2 Adopt(X509Certificate2 certificate) =>
        OperatingSystem.IsLinux() ? certificate : Store(Prepare(certificate), static c => c);

    /// <summary>Loads a certificate and private key from PKCS#12 data and validates the key. Does not require a user profile.</summary>
    /// <exception cref="CryptographicException">The data or password is invalid, or the key is corrupt or cannot be stored.</exception>
    public static X509Certificate2 LoadPkcs12(byte[] content, string? password) => RequireIntactKey(LoadIntoKeyStore(content, password));

    /// <summary>Loads a certificate and private key from PEM data and validates the key.</summary>
    /// <param name="certificatePem">The PEM-encoded certificate. If there are several, the first is used.</param>
    /// <param name="keyPem">The PEM-encoded private key. This can be the same string as the certificate.</param>
    /// <param name="password">The key's password, or null or empty if the key is not encrypted.</param>
    /// <exception cref="CryptographicException">The certificate or key is missing or corrupt, or they do not match.</exception>
    public static X509Certificate2 LoadPem(string certificatePem, string keyPem, string? password = null)
    {
        X509Certificate2 certificate;
        try
        {
            certificate = string.IsNullOrEmpty(password)
                ? X509Certificate2.CreateFromPem(certificatePem, keyPem)
                : X509Certificate2.CreateFromEncryptedPem(certificatePem, keyPem, password);
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            throw new CryptographicException($"cannot load the certificate with its private key: {e.Message}", e);
        }

        return RequireIntactKey(certificate);
    }

    /// <summary>Like <see cref="LoadPem"/>, but reads from files.</summary>
    /// <exception cref="CryptographicException">The certificate or key is invalid; see <see cref="LoadPem"/>.</exception>
    /// <exception cref="IOException">A file is missing or cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Access to a file is denied.</exception>
    public static X509Certificate2 LoadPemFiles(string certificatePath, string keyPath, string? password = null) =>
        LoadPem(UserFiles.ReadText(certificatePath), UserFiles.ReadText(keyPath), password);

    /// <summary>Determines whether a private key matches its public key. .NET 11 does not verify this on import.</summary>
    /// <param name="key">An <see cref="ECDsa"/> or <see cref="RSA"/> key.</param>
    /// <exception cref="ArgumentException">The key type is not supported.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsIntact(AsymmetricAlgorithm key)
    {
        byte[] data = [1];
        HashAlgorithmName hash = HashAlgorithmName.SHA256;
        try
        {
            return key switch
            {
                ECDsa elliptic => elliptic.VerifyData(data, elliptic.SignData(data, hash), hash),
                RSA rsa => rsa.VerifyData(data, rsa.SignData(data, hash, RSASignaturePadding.Pkcs1), hash, RSASignaturePadding.Pkcs1),
                _ => throw new ArgumentException("The key must be an ECDSA or RSA key.", nameof(key)),
            };
        }
        catch (CryptographicException)
        {
            // There is no private key.
            return false;
        }
    }

    internal static X509Certificate2 Store(X509Certificate2 certificate, Func<X509Certificate2, X509Certificate2> import)
    {
        string hash = certificate.GetCertHashString(HashAlgorithmName.SHA256);
        lock (Stored)
        {
            if (!Stored.TryGetValue(hash, out X509Certificate2? stored))
            {
                // Evict certificates that expired before this one was issued. Connections may still be using them, so leave key deletion to
                // the finalizer.
                foreach (string expired in Stored.Where(s => s.Value.NotAfter < certificate.NotBefore).Select(static s => s.Key).ToList())
                {
                    Stored.Remove(expired);
                }

                stored = import(certificate);
                Stored.Add(hash, stored);
            }

            return stored;
        }
    }

    internal static X509Certificate2 Import(X509Certificate2 certificate)
    {
        byte[] pkcs12 = certificate.Export(X509ContentType.Pkcs12);
        try
        {
            return LoadIntoKeyStore(pkcs12, password: null);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(pkcs12);
        }
    }

    private static X509Certificate2 LoadIntoKeyStore(byte[] content, string? password)
    {
        try
        {
            return X509CertificateLoader.LoadPkcs12(content, password, X509KeyStorageFlags.UserKeySet);
        }
        catch (CryptographicException) when (OperatingSystem.IsWindows())
        {
            // Accounts without a loaded profile, such as IIS application pool identities, have no user key store.
            return X509CertificateLoader.LoadPkcs12(content, password, X509KeyStorageFlags.MachineKeySet);
        }
    }

    private static X509Certificate2 RequireIntactKey(X509Certificate2 certificate)
    {
        using AsymmetricAlgorithm? key = GetPrivateKey(certificate);
        if (key is not null && !IsIntact(key))
        {
            certificate.Dispose();
            throw new CryptographicException("the private key is corrupt: its signatures are not valid");
        }

        return certificate;
    }

    [SupportedOSPlatform("windows")]
    private static bool IsOnlyInMemory(X509Certificate2 certificate)
    {
        using AsymmetricAlgorithm? key = GetPrivateKey(certificate);
        return key is ECDsaCng { Key.IsEphemeral: true } or RSACng { Key.IsEphemeral: true };
    }

    private static AsymmetricAlgorithm? GetPrivateKey(X509Certificate2 certificate) =>
        (AsymmetricAlgorithm?)certificate.GetECDsaPrivateKey() ?? certificate.GetRSAPrivateKey();

    private static void DeleteAll()
    {
        lock (Stored)
        {
            foreach (X509Certificate2 certificate in Stored.Values)
            {
                certificate.Dispose();
            }

            Stored.Clear();
        }
    }
}
