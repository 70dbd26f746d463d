// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Unix;

namespace Swarmd.DockerApi;

/// <summary>
/// Mutual TLS certificates, stored under Docker's conventional file names. Client certificates must be signed by a CA in ca.pem.
/// </summary>
internal sealed class ApiCertificates
{
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";
    private readonly X509Certificate2Collection _caCertificates = [];
    private readonly X509Certificate2Collection _chain = [];
    private readonly X509Certificate2 _serverCertificate;

    private ApiCertificates(string directory)
    {
        string certificate = Path.Combine(directory, "cert.pem");
        _serverCertificate = TlsKeys.Adopt(TlsKeys.LoadPemFiles(certificate, Path.Combine(directory, "key.pem")));
        _chain.ImportFromPem(UserFiles.ReadText(certificate));
        _caCertificates.ImportFromPem(UserFiles.ReadText(Path.Combine(directory, "ca.pem")));
        ValidateCaCertificates();
    }

    /// <summary>Loads the certificates.</summary>
    /// <param name="directory">The directory containing <c>ca.pem</c>, <c>cert.pem</c> and <c>key.pem</c>.</param>
    /// <exception cref="SwarmException">A file is missing or corrupt.</exception>
    public static ApiCertificates Load(string directory)
    {
        try
        {
            return new ApiCertificates(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--docker-api-certs '{directory}' must contain the files ca.pem, cert.pem and key.pem: {e.Message.TrimEnd('.')}",
                e
            );
        }
    }

    /// <summary>Configures a server to require mutual TLS.</summary>
    public void Apply(HttpsConnectionAdapterOptions https)
    {
        https.ServerCertificate = _serverCertificate;
        https.ServerCertificateChain = _chain;
        https.SslProtocols = TlsKeys.Protocols;
        https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
        https.ClientCertificateValidation = (client, sent, _) => IsTrusted(client, sent);
    }

    // Fail early on a bad ca.pem, rather than starting and rejecting every client.
    private void ValidateCaCertificates()
    {
        if (_caCertificates.Count == 0)
        {
            throw new CryptographicException("ca.pem contains no certificate");
        }

        try
        {
            foreach (X509Certificate2 ca in _caCertificates)
            {
                using AsymmetricAlgorithm? key = (AsymmetricAlgorithm?)ca.GetECDsaPublicKey() ?? ca.GetRSAPublicKey();
            }
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            throw new CryptographicException($"a certificate in ca.pem is corrupt: {e.Message}", e);
        }
    }

    private bool IsTrusted(X509Certificate2 client, X509Chain? sent)
    {
        // This API has no roles. If its CA is also the cluster's, a limited client file or a worker's key must not open it.
        bool hasLimitedRole = client
            .SubjectName.EnumerateRelativeDistinguishedNames()
            .Any(static name =>
                !name.HasMultipleElements
                && name.GetSingleElementValue()
                    is SwarmRoleNames.Worker
                        or SwarmRoleNames.ReadOnlyClient
                        or SwarmRoleNames.RestrictedClient
                        or SwarmRoleNames.SandboxClient
            );
        if (hasLimitedRole)
        {
            return false;
        }

        using var chain = new X509Chain();
        X509ChainPolicy policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(_caCertificates);
        policy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore ?? []);
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.DisableCertificateDownloads = true;
        policy.ApplicationPolicy.Add(new Oid(ClientAuthentication));
        return chain.Build(client);
    }
}
