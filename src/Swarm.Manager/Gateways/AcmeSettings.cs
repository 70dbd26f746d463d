// SPDX-License-Identifier: Apache-2.0
using System.Net.Mail;
using System.Security.Cryptography;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The settings of the authority that issues the certificates of host names. They are labels of the cluster. Immutable.</summary>
/// <param name="Url">The address of the authority's directory (RFC 8555, section 7.1.1).</param>
/// <param name="Contact">The e-mail address of the account. Empty for none.</param>
/// <param name="Root">The root certificates for TLS to the authority, in PEM. Empty for the roots of the operating system.</param>
internal sealed record AcmeSettings(string Url, string Contact, string Root)
{
    /// <summary>The label with the URL of the ACME directory.</summary>
    public const string UrlLabel = "swarm.acme.url";
    internal const string ContactLabel = "swarm.acme.contact";
    internal const string RootLabel = "swarm.acme.root";

    /// <summary>The URL of the ACME directory of Let's Encrypt.</summary>
    public const string LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

    /// <summary>Reads the settings of a cluster.</summary>
    public static AcmeSettings Of(ClusterSpec? cluster) =>
        new(
            LabelValues.Find(cluster?.Annotations, UrlLabel) ?? LetsEncrypt,
            LabelValues.Find(cluster?.Annotations, ContactLabel) ?? "",
            LabelValues.Find(cluster?.Annotations, RootLabel) ?? ""
        );

    /// <summary>Finds a setting that is not valid.</summary>
    /// <returns>The problem, and what to do. Null if all settings are valid.</returns>
    public string? FindProblem()
    {
        if (!Uri.TryCreate(Url, UriKind.Absolute, out Uri? url) || url.Scheme != Uri.UriSchemeHttps)
        {
            return $"the address of the authority is \"{Url}\": use an address with HTTPS, such as {LetsEncrypt}";
        }

        if (Contact.Length > 0 && !(MailAddress.TryCreate(Contact, out MailAddress? mail) && mail.Address == Contact))
        {
            return $"the contact for the authority is \"{Contact}\": use one e-mail address";
        }

        if (Root.Length > 0 && (!PemEncoding.TryFind(Root, out _) || Root.Contains("PRIVATE KEY", StringComparison.Ordinal)))
        {
            return "the root of the authority is not valid: use certificates in PEM, without a private key";
        }

        return null;
    }
}
