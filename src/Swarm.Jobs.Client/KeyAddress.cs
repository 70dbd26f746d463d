// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.ComponentModel;
using System.Text;

namespace Swarm.Jobs.Internal;

/// <summary>
/// Builds URIs that address a key's owner. Keys are not valid host names, so the key is encoded in the URI's user name. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class KeyAddress
{
    /// <summary>The placeholder host name, which DNS never resolves (RFC 6761).</summary>
    public const string Host = "key-owner.invalid";

    /// <summary>The header that carries the encoded claim id to the receiver.</summary>
    public const string Header = "Swarm-Key";

    /// <summary>Creates a URI that addresses the claim's owner.</summary>
    public static Uri Create(string claimId, string pathAndQuery) =>
        new($"http://{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claimId))}@{Host}/{pathAndQuery.TrimStart('/')}");

    /// <summary>Decodes the claim id from a URI's user name, or returns an empty string if it is invalid.</summary>
    public static string ReadClaimId(string userName) =>
        Base64Url.IsValid(userName) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(userName)) : "";
}
