// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// Parses external certificate authorities in the format of Docker:
/// <c>protocol=cfssl,url=https://ca:8888/api/v1/cfssl/sign,cacert=FILE</c>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ExternalCaText
{
    /// <summary>Parses an external certificate authority.</summary>
    /// <param name="text">
    /// The fields, separated by commas. <c>cacert</c> is the file with the root certificate of the authority. It can be missing if this is
    /// the current root certificate of the cluster. All other fields are options of the authority.
    /// </param>
    /// <param name="readFile">Reads a file with a certificate.</param>
    /// <returns>The authority.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.ExternalCa"/>: the text has another format.</exception>
    public static ExternalCA Parse(string text, Func<string, string> readFile)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentNullException.ThrowIfNull(readFile);
        var authority = new ExternalCA();
        bool hasProtocol = false;
        foreach (string field in SpecText.SplitFields(text))
        {
            (string key, string value) = SpecText.ParsePair(field);
            switch (key.Trim().ToLowerInvariant())
            {
                case "protocol":
                    hasProtocol = string.Equals(value, "cfssl", StringComparison.OrdinalIgnoreCase);
                    break;
                case "url":
                    authority.Url = value;
                    break;
                case "cacert":
                    authority.CaCert = ByteString.CopyFromUtf8(readFile(value));
                    break;
                case { Length: > 0 } option:
                    authority.Options[option] = value;
                    break;
            }
        }

        TextRules.ExternalCa.Require(hasProtocol && authority.Url.Length > 0);
        return authority;
    }
}
