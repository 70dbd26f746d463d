// SPDX-License-Identifier: Apache-2.0
using System.Net.Mail;
using System.Security.Cryptography;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Settings for the ACME CA that issues host certificates, stored as cluster labels. Immutable.</summary>
/// <param name="Url">The ACME directory URL (RFC 8555, section 7.1.1).</param>
/// <param name="Contact">The account's email address, or empty for none.</param>
/// <param name="Root">The PEM root certificates to trust when connecting to the CA, or empty to use the system trust store.</param>
internal sealed record AcmeSettings(string Url, string Contact, string Root)
{
    /// <summary>The label that holds the ACME directory URL.</summary>
    public const string UrlLabel = "swarm.acme.url";
    internal const string ContactLabel = "swarm.acme.contact";
    internal const string RootLabel = "swarm.acme.root";

    /// <summary>The Let's Encrypt directory URL.</summary>
    public const string LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

    /// <summary>Reads the settings from the cluster's labels.</summary>
    public static AcmeSettings Of(ClusterSpec? cluster) =>
        new(
            cluster?.Annotations?.Labels.GetValueOrDefault(UrlLabel) ?? LetsEncrypt,
            cluster?.Annotations?.Labels.GetValueOrDefault(ContactLabel) ?? "",
            cluster?.Annotations?.Labels.GetValueOrDefault(RootLabel) ?? ""
        );

    /// <summary>Validates the settings.</summary>
    /// <returns>A description of the problem and how to fix it, or null if the settings are valid.</returns>
    public string? FindProblem()
    {
        if (!Uri.TryCreate(Url, UriKind.Absolute, out Uri? url) || url.Scheme != Uri.UriSchemeHttps)
        {
            return $"the ACME URL \"{Url}\" is invalid: use an HTTPS URL, such as {LetsEncrypt}";
        }

        if (Contact.Length > 0 && !(MailAddress.TryCreate(Contact, out MailAddress? mail) && mail.Address == Contact))
        {
            return $"the ACME contact \"{Contact}\" is invalid: use a single email address";
        }

        if (Root.Length > 0 && (!PemEncoding.TryFind(Root, out _) || Root.Contains("PRIVATE KEY", StringComparison.Ordinal)))
        {
            return "the ACME root is invalid: use PEM certificates without a private key";
        }

        return null;
    }
}
