// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Reads certificates from PEM text.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PemCertificates
{
    private const int MaxCertificates = 16;

    /// <summary>Reads all certificates from PEM text, in order.</summary>
    /// <param name="pem">The PEM text.</param>
    /// <param name="what">A description of the input, for error messages.</param>
    /// <returns>1 to 16 certificates. The caller must dispose them.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the input contains no certificates, too many certificates, or a malformed certificate.
    /// </exception>
    public static IReadOnlyList<X509Certificate2> Read(ByteString pem, string what = "certificate")
    {
        var found = new X509Certificate2Collection();
        try
        {
            found.ImportFromPem(Encoding.UTF8.GetString(pem.Span));
        }
        catch (CryptographicException e)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the {what} is corrupt: {e.Message}", e);
        }

        return found.Count is > 0 and <= MaxCertificates
            ? [.. found]
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                found.Count == 0
                    ? $"the {what} contains no PEM certificate"
                    : $"the {what} contains more than {MaxCertificates} certificates"
            );
    }

    /// <summary>Normalizes PEM text by trimming lines, removing blank lines and converting line endings to LF.</summary>
    /// <returns>The text with each line terminated by LF, or an empty value if the input is only whitespace.</returns>
    public static ByteString Normalize(ByteString pem)
    {
        ArgumentNullException.ThrowIfNull(pem);
        string[] lines = Encoding
            .UTF8.GetString(pem.Span)
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return lines.Length == 0 ? ByteString.Empty : ByteString.CopyFromUtf8(string.Join('\n', lines) + "\n");
    }

    /// <summary>Takes certificates from the start of PEM text without validating them.</summary>
    /// <param name="pem">The PEM text.</param>
    /// <param name="count">The maximum number of certificates.</param>
    /// <returns>The certificates, formatted as by <see cref="Normalize"/>.</returns>
    public static ByteString Take(ByteString pem, int count)
    {
        const string End = "-----END ";
        string text = Normalize(pem).ToStringUtf8();
        int end = 0;
        for (int i = 0; i < count; i++)
        {
            int next = text.IndexOf(End, end, StringComparison.Ordinal);
            if (next < 0)
            {
                return ByteString.CopyFromUtf8(text);
            }

            end = text.IndexOf('\n', next) + 1;
        }

        return ByteString.CopyFromUtf8(text[..end]);
    }

    /// <summary>Computes the digest that identifies a certificate.</summary>
    /// <param name="pem">The PEM text. Only its first certificate is used.</param>
    /// <returns><c>sha256:</c> followed by 64 hexadecimal digits.</returns>
    public static string GetDigest(ByteString pem) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(Take(pem, 1).Span));
}
