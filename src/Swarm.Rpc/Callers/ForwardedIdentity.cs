// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The original caller's identity, which a manager sends as SwarmKit-compatible metadata when forwarding a call to the leader. Servers
/// accept this metadata only from managers in the same cluster.
/// </summary>
/// <param name="Subject">The original caller's certificate subject, or null if the caller is anonymous.</param>
/// <param name="RemoteAddress">The address of the original caller.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForwardedIdentity(CertificateSubject? Subject, string RemoteAddress)
{
    private const string Marker = "forwarded_cert";
    private const string Name = "forwarded_cert_cn";
    private const string Organization = "forwarded_cert_org";
    private const string Unit = "forwarded_cert_ou";
    private const string Digest = "forwarded_cert_digest";
    private const string Address = "remote_addr";
    private const string Redirect = "redirect";
    private const string Detour = "swarm-detour";

    /// <summary>Gets the digest of the original caller's certificate. SwarmKit does not send it, so it can be empty.</summary>
    internal string CertificateDigest { get; init; } = "";

    /// <summary>Creates the metadata for a forwarded call.</summary>
    /// <param name="caller">The original caller. A local caller is omitted, so the call uses the forwarding manager's identity.</param>
    /// <param name="peer">The peer address of the incoming connection.</param>
    /// <returns>The metadata to send.</returns>
    public static Metadata Write(ICallerIdentity caller, string peer)
    {
        ArgumentNullException.ThrowIfNull(caller);
        if (caller.IsLocal)
        {
            return new Metadata { { Redirect, "@" } };
        }

        return new Metadata
        {
            { Marker, "true" },
            { Name, caller.NodeId },
            { Organization, caller.Organization },
            { Unit, caller.Role.ToOrganizationalUnit() },
            { Digest, caller.CertificateDigest },
            { Address, caller.RemoteAddress },
            { Redirect, peer },
        };
    }

    /// <summary>
    /// Checks whether a header is reserved for the forwarded identity. A forwarding manager must not copy these headers from the incoming
    /// request.
    /// </summary>
    /// <param name="key">The lowercase header name.</param>
    /// <returns>True if the header is reserved.</returns>
    public static bool IsPart(string key) => key is Marker or Name or Organization or Unit or Digest or Address or Redirect or Detour;

    /// <summary>Gets the address from which the forwarding manager received the call.</summary>
    /// <returns>The address, or an empty string if the call was not forwarded.</returns>
    public static string RedirectedFrom(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        return headers.GetValue(Redirect) ?? "";
    }

    /// <summary>Marks a forwarded call as a detour, allowing the receiver to forward it once more, directly to the leader.</summary>
    /// <param name="headers">The result of <see cref="Write"/>.</param>
    public static void MarkAsDetour(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        headers.Remove(headers.Get(Redirect)!);
        headers.Add(Detour, "true");
    }

    /// <summary>
    /// Checks whether a call was routed through an intermediate manager. Only one such detour is allowed, to prevent loops.
    /// </summary>
    /// <returns>True if <see cref="MarkAsDetour"/> marked the call.</returns>
    public static bool IsDetour(Metadata headers) => headers.Any(static h => h.Key == Detour);

    /// <summary>Checks whether a call was already forwarded. Such a call must not be forwarded again.</summary>
    /// <returns>True if the call was forwarded.</returns>
    public static bool IsForwarded(Metadata headers) => headers.Any(h => h.Key == Redirect);

    /// <summary>Reads the original caller's identity from a forwarded call's headers.</summary>
    /// <param name="headers">The request headers.</param>
    /// <param name="identity">The identity of the original caller.</param>
    /// <returns>False if the headers contain no identity, meaning that the sender is the original caller.</returns>
    internal static bool TryRead(Metadata headers, out ForwardedIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(headers);
        identity = new ForwardedIdentity(null, headers.GetValue(Address) ?? "");
        if (headers.GetValue(Marker) != "true")
        {
            return false;
        }

        string name = headers.GetValue(Name) ?? "";
        if (name.Length > 0)
        {
            // A certificate can have several OUs. Use the one that specifies a role.
            string[] units = [.. headers.GetAll(Unit).Select(u => u.Value)];
            string unit = units.FirstOrDefault(u => CallerRoles.Parse(u) != CallerRole.None) ?? "";
            identity = identity with
            {
                Subject = new CertificateSubject(headers.GetValue(Organization) ?? "", unit, name),
                CertificateDigest = headers.GetValue(Digest) ?? "",
            };
        }

        return true;
    }
}
