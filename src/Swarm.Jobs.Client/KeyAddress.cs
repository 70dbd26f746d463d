// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Text;

namespace Swarm.Jobs;

/// <summary>The address of the owner of a key. A key is no valid host name, so the user name of the URI contains it. Thread-safe.</summary>
public static class KeyAddress
{
    /// <summary>The host of such an address. DNS never resolves it (RFC 6761).</summary>
    public const string Host = "key-owner.invalid";

    /// <summary>The header that sends the user name of the address to the receiver.</summary>
    public const string Header = "Swarm-Key";

    /// <summary>Creates an address.</summary>
    public static Uri Create(string claimId, string pathAndQuery) =>
        new($"http://{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claimId))}@{Host}/{pathAndQuery.TrimStart('/')}");

    /// <summary>Gets the id of the claim from the user name of an address. Empty if the text is not valid.</summary>
    public static string ReadClaimId(string userName) =>
        Base64Url.IsValid(userName) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(userName)) : "";
}
