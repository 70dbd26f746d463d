// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The identity of the original caller of a forwarded call. A manager that forwards a call to the leader sends it as metadata, with the
/// names that SwarmKit uses. A server accepts this metadata only from managers of the same cluster.
/// </summary>
/// <param name="Subject">The subject of the original caller's certificate. Null if that caller has no certificate.</param>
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
    /// <param name="caller">
    /// The original caller. A local caller is not included: the call then has the identity of the forwarding manager.
    /// </param>
    /// <param name="peer">The address of the connection on which the call arrived.</param>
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
    /// Checks whether a header belongs to the identity of a forwarded call. A manager that forwards a call must not copy these headers from
    /// the request.
    /// </summary>
    /// <param name="key">The name of the header, in lower case.</param>
    /// <returns>True if it belongs to the identity.</returns>
    public static bool IsPart(string key) => key is Marker or Name or Organization or Unit or Digest or Address or Redirect or Detour;

    /// <summary>Gets the address of the connection on which a call arrived at the manager that forwarded it.</summary>
    /// <returns>The address that the manager sent. Empty if the call was not forwarded.</returns>
    public static string RedirectedFrom(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        return headers.GetValue(Redirect) ?? "";
    }

    /// <summary>Changes the headers of a forwarded call so that the receiver can forward it once more, straight to the leader.</summary>
    /// <param name="headers">The result of <see cref="Write"/>.</param>
    public static void MarkAsDetour(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        headers.Remove(headers.Get(Redirect)!);
        headers.Add(Detour, "true");
    }

    /// <summary>Checks whether a call is on a detour. It must not take a second one, which could form a loop.</summary>
    /// <returns>True if <see cref="MarkAsDetour"/> marked the call.</returns>
    public static bool IsDetour(Metadata headers) => headers.Any(static h => h.Key == Detour);

    /// <summary>Checks whether a call was already forwarded. Such a call must not be forwarded again.</summary>
    /// <returns>True if the call was forwarded.</returns>
    public static bool IsForwarded(Metadata headers) => headers.Any(h => h.Key == Redirect);

    /// <summary>Reads the identity of the original caller from the headers of a forwarded call.</summary>
    /// <param name="headers">The headers of the call.</param>
    /// <param name="identity">The identity of the original caller.</param>
    /// <returns>False if the headers contain no identity. The sender then made the call itself.</returns>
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
            // A certificate can have several units. Use the unit that names a role.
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
