// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Swarm.Unix;

namespace Swarm.Manager;

/// <summary>The time in which a certificate is valid.</summary>
internal readonly record struct HostValidity(DateTimeOffset Start, DateTimeOffset End)
{
    /// <summary>Gets the time of the renewal. A third of the validity remains for further attempts.</summary>
    public DateTimeOffset RenewAt => End - ((End - Start) / 3);

    /// <summary>Gets whether clients accept the certificate at a time.</summary>
    public bool Contains(DateTimeOffset time) => Start <= time && time < End;
}

/// <summary>
/// Stores the certificates of host names and the key of the account as secrets. Managers of all versions remove the data of secrets from
/// their responses. These secrets are marked as internal, and their names contain a colon. Users can do neither.
/// </summary>
internal static class HostCertificateSecrets
{
    /// <summary>The name of the secret with the key of the account.</summary>
    public const string Account = "acme:account";

    /// <summary>The first part of the names of the secrets with certificates. The host name follows.</summary>
    public const string Prefix = "https:";

    /// <summary>Finds the latest version of a secret of the user.</summary>
    public static Secret? FindOwn(IStoreReader state, string name) =>
        DataVersions.FindLatest(state, new Secret { Spec = new SecretSpec { Annotations = new Annotations { Name = name } } })
            is Secret { Id.Length: > 0 } found
            ? found
            : null;

    /// <summary>Reads the validity of a certificate. Null if the secret does not contain a certificate for the host name, with its key.</summary>
    public static HostValidity? Read(Secret? secret, string host) =>
        secret?.Spec?.Data is { } data ? ReadPem(data.ToStringUtf8(), host) : null;

    /// <inheritdoc cref="Read"/>
    public static HostValidity? ReadPem(string pem, string host)
    {
        try
        {
            using X509Certificate2 certificate = TlsKeys.LoadPem(pem, pem);
            return certificate.MatchesHostname(host.Replace("*", "any-name", StringComparison.Ordinal))
                ? new HostValidity(certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime())
                : null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Says why a secret of the user cannot be used, and what to do.</summary>
    public static string DescribeUnusable(Secret? secret, string name, string host) =>
        secret is null
            ? $"there is no secret {name}: create it, or remove the label {GatewayLabels.Certificate}"
            : $"secret {secret.Spec.Annotations.Name} has no certificate for {host} with its key: "
                + $"run 'swarmctl secret update {name} FILE' with the certificate, its chain and its private key in PEM";

    /// <summary>Gets the address of the authority that issued the certificate in a secret.</summary>
    public static string? GetAuthority(Secret? secret) => LabelValues.Find(secret?.Spec?.Annotations, AcmeSettings.UrlLabel);

    /// <summary>Creates a secret, or replaces its data. It keeps its id, so that gateways are never without a certificate.</summary>
    public static void Put(IStoreTransaction tx, string name, string pem, string authority)
    {
        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = name, Labels = { [AcmeSettings.UrlLabel] = authority } },
            Data = ByteString.CopyFromUtf8(pem),
        };
        if (tx.GetByName<Secret>(name) is { } stored)
        {
            tx.Update(stored.WithSpec(spec));
        }
        else
        {
            tx.Create(
                new Secret
                {
                    Id = tx.Ids.NewId(),
                    Spec = spec,
                    Internal = true,
                }
            );
        }
    }
}
