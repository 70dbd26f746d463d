// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.Versioning;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Unix;

/// <summary>Loads private keys, and makes them usable for the TLS library of each operating system. Thread-safe.</summary>
/// <remarks>
/// TLS of Windows runs in another process, and rejects keys that exist only in memory. So such a key needs a file in the key store of
/// Windows. On macOS, .NET puts each key into a temporary keychain. Both files exist until the certificate is disposed, and .NET runs no
/// finalizers when a process ends. So this class disposes them.
/// </remarks>
public static class TlsKeys
{
    // Hash → certificate. On Windows, .NET caches credentials by this hash. So a second copy must not replace the key of the first one.
    private static readonly Dictionary<string, X509Certificate2> Stored = new(StringComparer.Ordinal);

    static TlsKeys() => AppDomain.CurrentDomain.ProcessExit += static (_, _) => DeleteAll();

    /// <summary>Gets the TLS versions to enable: 1.2 and 1.3, except on macOS, where .NET servers only support 1.2.</summary>
    public static SslProtocols Protocols => OperatingSystem.IsMacOS() ? SslProtocols.Tls12 : SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Gets a certificate that TLS can use.</summary>
    /// <param name="certificate">A certificate with its private key. Do not dispose it, and do not dispose the result.</param>
    /// <exception cref="CryptographicException">Windows cannot store the key, neither for this user nor for the machine.</exception>
    public static X509Certificate2 Prepare(X509Certificate2 certificate) =>
        OperatingSystem.IsWindows() && IsOnlyInMemory(certificate) ? Store(certificate, Import) : certificate;

    /// <summary>Like <see cref="Prepare"/>, for a certificate that the caller has loaded itself. Its key is deleted when the process ends.</summary>
    public static X509Certificate2 Adopt(X509Certificate2 certificate) =>
        OperatingSystem.IsLinux() ? certificate : Store(Prepare(certificate), static c => c);

    /// <summary>Loads a certificate with its key from PKCS#12, also for an account without a profile, and checks that the key works.</summary>
    /// <exception cref="CryptographicException">The data or the password is not valid, or the key is damaged or cannot be stored.</exception>
    public static X509Certificate2 LoadPkcs12(byte[] content, string? password) => RequireIntactKey(LoadIntoKeyStore(content, password));

    /// <summary>Loads a certificate with its key from PEM, and checks that the key works.</summary>
    /// <param name="certificatePem">Its first certificate is loaded.</param>
    /// <param name="keyPem">The private key. It can be the same text.</param>
    /// <param name="password">The password of an encrypted key. Null or empty if the key is not encrypted.</param>
    /// <exception cref="CryptographicException">The certificate or the key is missing or damaged, or they do not belong together.</exception>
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

    /// <summary>Like <see cref="LoadPem"/>, from files.</summary>
    /// <exception cref="CryptographicException">As for <see cref="LoadPem"/>.</exception>
    /// <exception cref="IOException">A file is missing, or cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">This account may not read a file.</exception>
    public static X509Certificate2 LoadPemFiles(string certificatePath, string keyPath, string? password = null) =>
        LoadPem(File.ReadAllText(certificatePath), File.ReadAllText(keyPath), password);

    /// <summary>Gets whether the private part of a key belongs to its public part. .NET 11 does not check this when it reads a key.</summary>
    /// <param name="key">An <see cref="ECDsa"/> or <see cref="RSA"/> key.</param>
    /// <exception cref="ArgumentException">The key is of another type.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
                _ => throw new ArgumentException("The key must be an ECDSA key or an RSA key.", nameof(key)),
            };
        }
        catch (CryptographicException)
        {
            // The key has no private part.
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
                // Connections can still use a certificate that expired before the new one was issued. Then its finalizer deletes the key.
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
            // An account without a loaded profile has no key store, for example an application pool of IIS.
            return X509CertificateLoader.LoadPkcs12(content, password, X509KeyStorageFlags.MachineKeySet);
        }
    }

    private static X509Certificate2 RequireIntactKey(X509Certificate2 certificate)
    {
        using AsymmetricAlgorithm? key = GetPrivateKey(certificate);
        if (key is not null && !IsIntact(key))
        {
            certificate.Dispose();
            throw new CryptographicException("the private key is damaged: its signatures are not valid");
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
