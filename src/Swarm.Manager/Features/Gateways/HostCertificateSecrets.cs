// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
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

/// <summary>A certificate's validity period.</summary>
internal readonly record struct ValidityPeriod(DateTimeOffset Start, DateTimeOffset End)
{
    /// <summary>Gets when the CA suggests renewing the certificate, or null if it has not said.</summary>
    public DateTimeOffset? SuggestedRenewal { get; init; }

    /// <summary>Gets the renewal time. It leaves a third of the lifetime for retries, or at least a sixth if the CA chose it.</summary>
    public DateTimeOffset RenewAt
    {
        get
        {
            if (SuggestedRenewal is not { } suggested)
            {
                return End - ((End - Start) / 3);
            }

            DateTimeOffset latest = End - ((End - Start) / 6);
            return suggested < latest ? suggested : latest;
        }
    }

    /// <summary>Checks whether the certificate is valid at the given time.</summary>
    public bool Contains(DateTimeOffset time) => Start <= time && time < End;
}

/// <summary>
/// Stores host certificates and the ACME account key as secrets, whose data every manager version redacts from responses. Unlike user
/// secrets, they are marked internal and have a colon in their names.
/// </summary>
internal static class HostCertificateSecrets
{
    /// <summary>The name of the secret that holds the account key.</summary>
    public const string Account = "acme:account";

    /// <summary>The prefix added to a host name to form the name of its certificate secret.</summary>
    public const string Prefix = "https:";

    private const string RenewalLabel = "swarm.acme.renew-at";

    /// <summary>Finds the latest version of a user-provided secret.</summary>
    public static Secret? FindUserProvided(IStoreReader state, string name) =>
        DataVersions.FindLatest(state, new Secret { Spec = new SecretSpec { Annotations = new Annotations { Name = name } } })
            is Secret { Id.Length: > 0 } found
            ? found
            : null;

    /// <summary>Returns the certificate's validity period, or null if there is no certificate and matching key for the host name.</summary>
    public static ValidityPeriod? Read(Secret? secret, string host)
    {
        if (secret?.Spec?.Data is not { } data || ReadPem(data.ToStringUtf8(), host) is not { } validity)
        {
            return null;
        }

        string? label = secret.Internal ? secret.Spec.Annotations?.Labels.GetValueOrDefault(RenewalLabel) : null;
        return DateTimeOffset.TryParseExact(label, "O", CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset suggested)
            ? validity with
            {
                SuggestedRenewal = suggested,
            }
            : validity;
    }

    /// <inheritdoc cref="Read"/>
    public static ValidityPeriod? ReadPem(string pem, string host)
    {
        try
        {
            using X509Certificate2 certificate = TlsKeys.LoadPem(pem, pem);
            return certificate.MatchesHostname(host.Replace("*", "any-name", StringComparison.Ordinal))
                ? new ValidityPeriod(certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime())
                : null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Explains why a user-provided secret is unusable and how to fix it.</summary>
    public static string DescribeUnusable(Secret? secret, string name, string host) =>
        secret is null
            ? $"secret {name} does not exist: create it or remove the label {GatewayLabels.Certificate}"
            : $"secret {secret.Spec.Annotations.Name} does not contain a certificate and matching key for {host}: "
                + $"run 'swarmctl secret update {name} FILE' with the certificate, its chain and its private key in PEM format";

    /// <summary>Gets the directory URL of the CA that issued a secret's certificate.</summary>
    public static string? GetCaUrl(Secret? secret) => secret?.Spec?.Annotations?.Labels.GetValueOrDefault(AcmeSettings.UrlLabel);

    /// <summary>Gets the ID by which a CA knows a secret's certificate, or null if it has none or another CA issued it.</summary>
    public static string? GetCertificateId(Secret? secret, string caUrl) =>
        GetCaUrl(secret) == caUrl ? RenewalInfo.GetCertificateId(secret!.Spec.Data.ToStringUtf8()) : null;

    /// <summary>Records when the CA suggests renewing a secret's certificate, unless that has been replaced in the meantime.</summary>
    public static void SuggestRenewal(IStoreTransaction tx, Secret secret, DateTimeOffset time)
    {
        if (tx.Get<Secret>(secret.Id) is { } stored && stored.Spec.Data == secret.Spec.Data)
        {
            SecretSpec spec = stored.Spec.Clone();
            spec.Annotations.Labels[RenewalLabel] = time.ToString("O", CultureInfo.InvariantCulture);
            tx.Update(stored.WithSpec(spec));
        }
    }

    /// <summary>
    /// Creates a secret or updates it in place. The ID is preserved so that gateways are never left without a certificate.
    /// </summary>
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
