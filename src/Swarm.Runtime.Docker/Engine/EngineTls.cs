// SPDX-License-Identifier: Apache-2.0
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Docker.DotNet.Handler.Abstractions;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Configures TLS from the same files as the Docker CLI: ca.pem for trusted CAs (falling back to the system trust store), and cert.pem and
/// key.pem for the client certificate. The engine's certificate and host name are always validated.
/// </summary>
internal sealed class EngineTls : IAuthProvider
{
    public static EngineTls Instance { get; } = new();

    public bool TlsEnabled => true;

    // The handler is already configured.
    public HttpMessageHandler ConfigureHandler(HttpMessageHandler handler) => handler;

    /// <exception cref="SwarmException">FailedPrecondition: the files are missing or cannot be used.</exception>
    public static SslClientAuthenticationOptions Options(string directory, bool isGiven)
    {
        string authorities = Path.Combine(directory, "ca.pem");
        string certificate = Path.Combine(directory, "cert.pem");
        string key = Path.Combine(directory, "key.pem");
        if (isGiven && !Directory.Exists(directory))
        {
            throw Unusable(directory, "the directory does not exist");
        }

        if (File.Exists(certificate) != File.Exists(key))
        {
            throw Unusable(directory, File.Exists(key) ? "it contains key.pem but no cert.pem" : "it contains cert.pem but no key.pem");
        }

        try
        {
            var options = new SslClientAuthenticationOptions();
            if (File.Exists(authorities))
            {
                options.CertificateChainPolicy = LoadAuthorities(authorities);
            }

            if (File.Exists(certificate))
            {
                options.ClientCertificateContext = LoadClientCertificate(certificate, key);
            }

            return options;
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw Unusable(directory, e.Message, e);
        }
    }

    /// <summary>Explains a TLS error. Returns null for other errors.</summary>
    public static string? DescribeError(Exception error)
    {
        bool isTls = false;
        for (Exception? cause = error; cause is not null; cause = cause.InnerException)
        {
            isTls |= cause is AuthenticationException or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError };
            if (cause is AuthenticationException && cause.Message.StartsWith("The remote certificate", StringComparison.Ordinal))
            {
                return $"its certificate is not valid: {cause.Message} Check ca.pem in the directory of "
                    + $"{EngineAddress.CertificatesVariable} or DockerExecutorOptions.{nameof(DockerExecutorOptions.CertificateDirectory)}";
            }

            // If the server rejects the client, its TLS alert arrives with the first response.
            if (cause.GetType().Name == "SslException" || (cause.InnerException is null && isTls))
            {
                return $"the TLS connection failed: {cause.Message}. It may require a different client certificate (cert.pem and key.pem), "
                    + "or it may not use TLS";
            }
        }

        return null;
    }

    private static X509ChainPolicy LoadAuthorities(string file)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPem(UserFiles.ReadText(file));
        return policy.CustomTrustStore.Count > 0 ? policy : throw new CryptographicException("ca.pem contains no certificate");
    }

    private static SslStreamCertificateContext LoadClientCertificate(string certificate, string key)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(UserFiles.ReadText(certificate));
        X509Certificate2 own = TlsKeys.Adopt(TlsKeys.LoadPemFiles(certificate, key));
        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    private static SwarmException Unusable(string directory, string why, Exception? cause = null) =>
        new(SwarmErrorCode.FailedPrecondition, $"cannot use the certificates for the Docker Engine in {directory}: {why}", cause);
}
