// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc.Internal;

/// <summary>The certificate subject attributes that a cluster uses. Missing attributes are empty strings.</summary>
/// <param name="Organization">The cluster ID (O).</param>
/// <param name="OrganizationalUnit">The role (OU).</param>
/// <param name="CommonName">The node ID (CN).</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateSubject(string Organization, string OrganizationalUnit, string CommonName)
{
    private const string CommonNameType = "2.5.4.3";
    private const string OrganizationType = "2.5.4.10";
    private const string OrganizationalUnitType = "2.5.4.11";

    /// <summary>Gets the server names that the certificate is valid for. Client certificates have none.</summary>
    public string[] ServerNames =>
        OrganizationalUnit switch
        {
            SwarmRoleNames.Manager => [OrganizationalUnit, CommonName, SwarmRoleNames.CertificateAuthority],
            SwarmRoleNames.Worker => [OrganizationalUnit, CommonName],
            _ => [],
        };

    /// <summary>Reads a certificate's subject. Duplicated attributes are ambiguous and treated as missing.</summary>
    public static CertificateSubject Read(X509Certificate2 certificate)
    {
        try
        {
            return ReadParts(certificate);
        }
        catch (CryptographicException)
        {
            // An untrusted peer can send a malformed subject. Treat it as empty.
            return new CertificateSubject("", "", "");
        }
    }

    private static CertificateSubject ReadParts(X509Certificate2 certificate)
    {
        string organization = "",
            unit = "",
            name = "";
        int organizations = 0,
            units = 0,
            names = 0;
        foreach (X500RelativeDistinguishedName part in certificate.SubjectName.EnumerateRelativeDistinguishedNames())
        {
            if (part.HasMultipleElements)
            {
                return new CertificateSubject("", "", "");
            }

            string value = part.GetSingleElementValue() ?? "";
            switch (part.GetSingleElementType().Value)
            {
                case OrganizationType:
                    organization = organizations++ == 0 ? value : "";
                    break;
                case OrganizationalUnitType:
                    unit = units++ == 0 ? value : "";
                    break;
                case CommonNameType:
                    name = names++ == 0 ? value : "";
                    break;
            }
        }

        return new CertificateSubject(organization, unit, name);
    }

    /// <summary>Encodes the subject byte for byte as SwarmKit does, omitting empty attributes.</summary>
    /// <returns>The encoded distinguished name.</returns>
    internal X500DistinguishedName Encode()
    {
        // The builder reverses the attributes, so the encoded order is O, OU, CN.
        var name = new X500DistinguishedNameBuilder();
        Add(name, CommonNameType, CommonName);
        Add(name, OrganizationalUnitType, OrganizationalUnit);
        Add(name, OrganizationType, Organization);
        return name.Build();
    }

    private static void Add(X500DistinguishedNameBuilder name, string type, string value)
    {
        if (value.Length > 0)
        {
            name.Add(type, value, value.All(IsPrintable) ? UniversalTagNumber.PrintableString : UniversalTagNumber.UTF8String);
        }
    }

    // The characters that a PrintableString can contain (X.680 §41.4).
    private static bool IsPrintable(char c) => char.IsAsciiLetterOrDigit(c) || " '()+,-./:=?".Contains(c, StringComparison.Ordinal);
}
