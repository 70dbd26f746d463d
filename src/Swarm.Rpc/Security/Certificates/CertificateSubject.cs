// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc.Internal;

/// <summary>The parts of a certificate subject that a cluster uses. Missing parts are empty strings.</summary>
/// <param name="Organization">O: the id of the cluster.</param>
/// <param name="OrganizationalUnit">OU: the role.</param>
/// <param name="CommonName">CN: the id of the node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CertificateSubject(string Organization, string OrganizationalUnit, string CommonName)
{
    private const string CommonNameType = "2.5.4.3";
    private const string OrganizationType = "2.5.4.10";
    private const string OrganizationalUnitType = "2.5.4.11";

    /// <summary>Gets the names under which the owner of the certificate can be a server. A client has none.</summary>
    public string[] ServerNames =>
        OrganizationalUnit switch
        {
            SwarmRoleNames.Manager => [OrganizationalUnit, CommonName, SwarmRoleNames.CertificateAuthority],
            SwarmRoleNames.Worker => [OrganizationalUnit, CommonName],
            _ => [],
        };

    /// <summary>Reads the subject of a certificate. A part that occurs twice is ignored, because its value is ambiguous.</summary>
    public static CertificateSubject Read(X509Certificate2 certificate)
    {
        try
        {
            return ReadParts(certificate);
        }
        catch (CryptographicException)
        {
            // A stranger can send any bytes as a subject. They name nobody.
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

    /// <summary>Encodes the subject with the same bytes as SwarmKit. Missing parts are left out.</summary>
    /// <returns>The subject for a certificate.</returns>
    internal X500DistinguishedName Encode()
    {
        // The builder writes the parts in reverse order. The encoded order is O, OU, CN.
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
