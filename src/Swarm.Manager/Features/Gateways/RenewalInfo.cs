// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Swarm.Manager;

/// <summary>A CA's answer to when a certificate should be renewed (RFC 9773).</summary>
internal sealed record RenewalInfo
{
    /// <summary>Gets the suggested window, or null if the request failed or the CA makes no suggestions.</summary>
    public (DateTimeOffset Start, DateTimeOffset End)? Window { get; init; }

    /// <summary>Gets the URL of a page that explains the window, or an empty string.</summary>
    public string Explanation { get; init; } = "";

    /// <summary>Gets how long the CA asked the client to wait before asking again, or zero if unspecified.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>Gets the cause of the failure, or an empty string.</summary>
    public string Error { get; init; } = "";

    /// <summary>Gets whether the failure is worth retrying soon.</summary>
    public bool IsTransient { get; init; }

    /// <summary>Gets the ID by which a CA knows the first certificate in a PEM string, or null if it has no authority key ID.</summary>
    public static string? GetCertificateId(string pem)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            return certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier is { } key
                ? $"{Base64Url.EncodeToString(key.Span)}.{Base64Url.EncodeToString(certificate.SerialNumberBytes.Span)}"
                : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    /// <summary>Picks a time in the window. Certificates are spread evenly over it, and every leader picks the same time for one.</summary>
    public DateTimeOffset? PickTime(string certificateId)
    {
        if (Window is not { } window)
        {
            return null;
        }

        ulong hash = BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.ASCII.GetBytes(certificateId)));
        return window.Start.AddTicks((long)(hash % (ulong)(window.End - window.Start).Ticks));
    }
}

/// <summary>Asks a CA when to renew a certificate. Failures are returned, not thrown.</summary>
internal delegate Task<RenewalInfo> GetRenewalInfo(
    AcmeSettings settings,
    string certificateId,
    TimeProvider time,
    CancellationToken cancellationToken
);
