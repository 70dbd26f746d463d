// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Identifies callers and decides which methods they may call. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CallerAuthorizer(CallerRules rules, NodeCredentialsSource credentials, TimeProvider time)
{
    internal IReadOnlyList<string> VitalFeatureMethods => rules.VitalFeatureMethods;

    /// <summary>Identifies the peer of a connection. A peer whose certificate is not accepted has no role.</summary>
    public CallerRole GetRole(PeerIdentity peer) => Identify(peer, credentials.Current, out _).Role;

    /// <summary>Identifies the peer of a connection. A demoted manager counts as a worker, although it still has its certificate.</summary>
    internal CallerRole GetCurrentRole(PeerIdentity peer) => WithStoredRole(Identify(peer, credentials.Current, out _), method: "").Role;

    /// <summary>
    /// Checks whether the peer of a connection may call a method. This needs only the path of the request, so a server can reject the call
    /// before it reads the body.
    /// </summary>
    /// <returns>The reason why the call is rejected. Null if it can be allowed.</returns>
    public Status? CheckPeer(PeerIdentity peer, string method, out CallerRole role)
    {
        // A manager can forward the call of another node. AuthorizeCall then checks the original caller. For an unknown method, gRPC
        // responds with Unimplemented. Newer nodes use this to find out what a manager supports.
        AllowedCallers allowed = rules.Roles(method);
        CallerIdentity caller = WithStoredRole(Identify(ForMethod(peer, allowed), credentials.Current, out Problem problem), method);
        role = caller.Role;
        try
        {
            return role == CallerRole.Manager || allowed == AllowedCallers.None || IsAllowed(GetEffectiveRole(caller, allowed), allowed)
                ? null
                : Explain(role, allowed, method, problem);
        }
        catch (SwarmException e)
        {
            // The role of workers is not known yet.
            return RpcErrors.ToRpcException(e).Status;
        }
    }

    /// <summary>Identifies the caller of a method. For a forwarded call, this is the original caller.</summary>
    /// <exception cref="RpcException">PermissionDenied: the caller may not call the method.</exception>
    internal CallerIdentity AuthorizeCall(PeerIdentity peer, string method, Metadata headers)
    {
        NodeCredentials? own = credentials.Current;
        if (peer.IsLocal)
        {
            // File permissions protect the socket, so a process that can open it has the identity of this node.
            return new CallerIdentity(
                own is { Role: NodeRole.Worker } ? CallerRole.Worker : CallerRole.Manager,
                own?.NodeId ?? "",
                own?.Organization ?? "",
                IsLocal: true
            )
            {
                CertificateDigest = own?.Digest ?? "",
            };
        }

        AllowedCallers allowed = rules.Roles(method);
        CallerIdentity caller = Identify(ForMethod(peer, allowed), own, out Problem problem);
        if (
            caller.Role == CallerRole.Manager
            && GetExpiry(peer).Length == 0
            && ForwardedIdentity.TryRead(headers, out ForwardedIdentity origin)
        )
        {
            if (rules.IsWorker(caller.NodeId))
            {
                throw NoLongerManager(caller.NodeId);
            }

            var first = new PeerIdentity(origin.Subject, DateTimeOffset.MaxValue, origin.RemoteAddress)
            {
                CertificateDigest = origin.CertificateDigest,
            };
            caller = Identify(first, own, out problem) with { ForwardedBy = caller.NodeId };
        }
        else if (IsConsensus(method) && IsFormerManager(peer, caller, method))
        {
            // It must learn that its member was removed. The services accept nothing else from a worker.
            return caller with { Role = CallerRole.Worker };
        }

        caller = WithStoredRole(caller, method);
        CallerRole role = GetEffectiveRole(caller, allowed);
        if (!IsAllowed(role, allowed))
        {
            throw new RpcException(Explain(caller.Role, allowed, method, problem));
        }

        return caller with
        {
            Role = role,
        };
    }

    /// <summary>Checks whether a client may still receive messages of an open call.</summary>
    /// <param name="client">The client, from <see cref="AuthorizeCall"/>.</param>
    /// <param name="peer">The peer of the connection. For a forwarded call, this is the manager that forwards it.</param>
    /// <exception cref="RpcException">
    /// PermissionDenied: the client was revoked, its certificate has expired, or the cluster no longer allows clients on workers.
    /// Unavailable: clients on workers may now only read. A new call has the new role.
    /// </exception>
    internal void CheckOpenCall(CallerIdentity client, PeerIdentity peer)
    {
        bool isWorker = CallerRoles.Parse(peer.Subject?.OrganizationalUnit ?? "") == CallerRole.Worker;
        CallerRole role = isWorker ? rules.WorkerClientRole(client.NodeId) : client.Role;
        string problem = GetBlock(client.NodeId, isWorker ? CallerRole.Worker : client.Role);
        if (problem.Length == 0)
        {
            if (role == CallerRole.None)
            {
                problem = "the cluster no longer allows this on workers";
            }
            else if (client.ForwardedBy.Length == 0)
            {
                problem = GetExpiry(peer);
            }
            else
            {
                problem = "";
            }
        }

        if (problem.Length > 0)
        {
            throw new RpcException(Reject(problem));
        }

        if (role == CallerRole.ReadOnlyClient && client.Role == CallerRole.Client)
        {
            // The messages of this call can contain data that the client may no longer read.
            throw RpcErrors.ToRpcException(
                new SwarmException(SwarmErrorCode.Unavailable, "the cluster changed the permissions of workers. Start the call again")
            );
        }
    }

    /// <summary>Checks whether a node may still send messages in an open call.</summary>
    /// <returns>The new identity of a member of the consensus that was demoted during the call. Otherwise null.</returns>
    /// <exception cref="RpcException">PermissionDenied: the node was removed from the cluster.</exception>
    internal CallerIdentity? CheckOpenCallOfNode(CallerIdentity node, PeerIdentity peer, string method)
    {
        if (node.IsLocal)
        {
            return null;
        }

        if (GetBlock(node.NodeId, node.Role) is { Length: > 0 } problem)
        {
            throw new RpcException(Reject(problem));
        }

        return IsFormerManager(peer, node, method) && IsConsensus(method) ? node with { Role = CallerRole.Worker } : null;
    }

    /// <summary>Gets the nodes that must stay managers while a call is open: the node that forwards it, and a caller that needs this role.</summary>
    internal string[] FindRequiredManagers(CallerIdentity caller, string method)
    {
        if (caller.IsLocal || IsConsensus(method))
        {
            return [];
        }

        string[] forwarder = caller.ForwardedBy.Length > 0 ? [caller.ForwardedBy] : [];
        bool needsRole = caller.Role == CallerRole.Manager && !IsAllowed(CallerRole.Worker, rules.Roles(method));
        return needsRole ? [.. forwarder, caller.NodeId] : forwarder;
    }

    /// <summary>Checks that nodes were neither demoted nor removed.</summary>
    /// <exception cref="RpcException">Unavailable: a node is no longer a manager. A new call has its new role.</exception>
    internal void RequireManagers(string[] nodeIds)
    {
        foreach (string nodeId in nodeIds)
        {
            if (rules.IsWorker(nodeId) || rules.IsBlacklisted(nodeId))
            {
                throw NoLongerManager(nodeId);
            }
        }
    }

    private static RpcException NoLongerManager(string nodeId) =>
        new(new Status(StatusCode.Unavailable, $"node {nodeId} is no longer a manager. Try another manager"));

    private static Status Reject(string reason) => new(StatusCode.PermissionDenied, $"Permission denied: {reason}");

    private string GetBlock(string id, CallerRole role)
    {
        if (!rules.IsBlacklisted(id))
        {
            return "";
        }

        return role.IsClient()
            ? "this client was revoked. Request a new client file from an administrator of the cluster"
            : RpcErrors.DescribeRemovedNode(id);
    }

    private string GetExpiry(PeerIdentity peer) =>
        peer.NotAfter < time.GetUtcNow() ? $"the caller's certificate expired at {peer.NotAfter:u}" : "";

    // A node that was off until its certificate expired can renew it. These methods are also open to callers without a certificate. All
    // other methods reject an expired certificate.
    private static PeerIdentity ForMethod(PeerIdentity peer, AllowedCallers allowed) =>
        peer.IsLastCertificate && allowed.HasFlag(AllowedCallers.Anyone) ? peer with { NotAfter = DateTimeOffset.MaxValue } : peer;

    // A caller whose certificate is not accepted is treated as a caller without a certificate. Such a caller may still join.
    private CallerIdentity Identify(PeerIdentity peer, NodeCredentials? own, out Problem found)
    {
        string problem;
        bool isRevoked = false;
        CertificateSubject? subject = peer.Subject;
        CallerRole role = CallerRoles.Parse(subject?.OrganizationalUnit ?? "");
        if (subject is null)
        {
            problem = "the caller has no certificate";
        }
        else if (own is null || subject.Organization != own.Organization)
        {
            problem = $"remote certificate not part of organization: {own?.Organization}";
        }
        else if (role == CallerRole.None)
        {
            problem = "the caller's certificate has no role";
        }
        else if (subject.CommonName.Length == 0)
        {
            problem = "the caller's certificate has no id";
        }
        else if (GetExpiry(peer) is { Length: > 0 } expired)
        {
            problem = expired;
        }
        else
        {
            problem = GetBlock(subject.CommonName, role);
            isRevoked = problem.Length > 0 && role.IsClient();
        }

        found = new Problem(problem, isRevoked);
        CallerIdentity caller =
            problem.Length > 0
                ? CallerIdentity.Anonymous
                : new CallerIdentity(role, subject!.CommonName, subject.Organization) { CertificateDigest = peer.CertificateDigest };
        return caller with { RemoteAddress = peer.RemoteAddress };
    }

    // A demoted manager keeps its certificate until it expires. The consensus has its own list of members, and must also work for a member
    // whose state is old.
    private CallerIdentity WithStoredRole(CallerIdentity caller, string method)
    {
        if (caller.Role == CallerRole.Manager && !IsConsensus(method) && rules.IsWorker(caller.NodeId))
        {
            return caller with { Role = CallerRole.Worker };
        }

        return caller;
    }

    private bool IsFormerManager(PeerIdentity peer, CallerIdentity caller, string method) =>
        caller.Role == CallerRole.Manager && rules.IsWorker(caller.NodeId) && !(IsConsensus(method) && rules.HasNewerCertificate(peer));

    private static bool IsConsensus(string method) =>
        method.StartsWith("/docker.swarmkit.v1.Raft", StringComparison.Ordinal)
        || method.StartsWith("/swarm.ext.v1.ManagerLocator/", StringComparison.Ordinal)
        || method.StartsWith("/swarm.ext.v1.RaftLink/", StringComparison.Ordinal)
        || method.StartsWith("/docker.swarmkit.v1.Health/", StringComparison.Ordinal);

    // A program on a worker has the certificate of its node. It can be a client if the cluster allows it.
    private CallerRole GetEffectiveRole(CallerIdentity caller, AllowedCallers allowed) =>
        caller.Role == CallerRole.Worker
        && !IsAllowed(caller.Role, allowed)
        && allowed.HasFlag(AllowedCallers.Client)
        && !allowed.HasFlag(AllowedCallers.ExceptWorkers)
        && rules.WorkerClientRole(caller.NodeId) is not CallerRole.None and var client
            ? client
            : caller.Role;

    private static Status Explain(CallerRole role, AllowedCallers allowed, string method, Problem problem) =>
        problem.IsRevoked
            ? Reject(problem.Text)
            : Reject(
                $"{method} is for {Describe(allowed)}; {(problem.Text.Length > 0 ? problem.Text : $"the caller is {Describe(role, allowed)}")}"
            );

    private static bool IsAllowed(CallerRole role, AllowedCallers allowed) =>
        role switch
        {
            CallerRole.Client => allowed.HasFlag(AllowedCallers.Client),
            CallerRole.ReadOnlyClient => allowed.HasFlag(AllowedCallers.ReadOnlyClient),
            CallerRole.RestrictedClient => allowed.HasFlag(AllowedCallers.RestrictedClient),
            _ when allowed.HasFlag(AllowedCallers.Anyone) => true,
            CallerRole.Manager => allowed.HasFlag(AllowedCallers.Manager),
            CallerRole.Worker => allowed.HasFlag(AllowedCallers.Worker),
            _ => false,
        };

    private static string Describe(AllowedCallers allowed) =>
        (allowed & ~AllowedCallers.ExceptWorkers) switch
        {
            AllowedCallers.None => "nobody, because it has no declared roles (ManagerFeature.Roles)",
            AllowedCallers.Manager => "managers",
            AllowedCallers.Worker => "workers",
            AllowedCallers.Manager | AllowedCallers.Client => "managers, and clients that may write",
            AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ReadOnlyClient => "managers and clients",
            _ => "nodes of the cluster",
        };

    private static string Describe(CallerRole role, AllowedCallers allowed) =>
        role switch
        {
            CallerRole.ReadOnlyClient => "a client that may only read",
            CallerRole.RestrictedClient => "a restricted client",
            CallerRole.Worker when allowed.HasFlag(AllowedCallers.ExceptWorkers) =>
                "a worker. A program on a worker needs a client file for this. To create it, run on a manager: swarmctl client create",
            CallerRole.Worker when allowed.HasFlag(AllowedCallers.Client) => "a worker. To allow this, run on a manager: "
                + $"swarmctl cluster update default --worker-clients {(allowed.HasFlag(AllowedCallers.ReadOnlyClient) ? "read-only" : "full")}",
            _ => $"a {role.ToString().ToLowerInvariant()}",
        };

    /// <summary>Why the certificate of a caller is not accepted. The text is empty if it is accepted.</summary>
    private readonly record struct Problem(string Text, bool IsRevoked);
}

/// <summary>Converts the roles of callers from and to the organizational units of certificates.</summary>
internal static class CallerRoles
{
    /// <summary>Gets the role of an organizational unit. None if it names no role.</summary>
    public static CallerRole Parse(string organizationalUnit) =>
        organizationalUnit switch
        {
            SwarmRoleNames.Manager => CallerRole.Manager,
            SwarmRoleNames.Worker => CallerRole.Worker,
            SwarmRoleNames.Client => CallerRole.Client,
            SwarmRoleNames.ReadOnlyClient => CallerRole.ReadOnlyClient,
            SwarmRoleNames.RestrictedClient => CallerRole.RestrictedClient,
            _ => CallerRole.None,
        };

    /// <summary>Gets the organizational unit of a role. Empty for None.</summary>
    public static string ToOrganizationalUnit(this CallerRole role) =>
        role switch
        {
            CallerRole.Manager => SwarmRoleNames.Manager,
            CallerRole.Worker => SwarmRoleNames.Worker,
            CallerRole.Client => SwarmRoleNames.Client,
            CallerRole.ReadOnlyClient => SwarmRoleNames.ReadOnlyClient,
            CallerRole.RestrictedClient => SwarmRoleNames.RestrictedClient,
            _ => "",
        };

    /// <summary>Gets whether the caller is a client, and not a node.</summary>
    public static bool IsClient(this CallerRole role) =>
        role is CallerRole.Client or CallerRole.ReadOnlyClient or CallerRole.RestrictedClient;
}

/// <summary>A simple implementation of <see cref="ICallerIdentity"/>.</summary>
/// <param name="NodeId">The id of the node or of the client. Empty for a caller without a certificate.</param>
/// <param name="Organization">The id of the cluster. Empty for a caller without a certificate.</param>
/// <param name="RemoteAddress">The address of the caller. Empty if it is unknown or if the caller is local.</param>
/// <param name="IsLocal">True if the call came from this node.</param>
/// <param name="ForwardedBy">The id of the manager that forwarded the call. Empty if the call was not forwarded.</param>
internal sealed record CallerIdentity(
    CallerRole Role,
    string NodeId = "",
    string Organization = "",
    string RemoteAddress = "",
    bool IsLocal = false,
    string ForwardedBy = ""
) : ICallerIdentity
{
    public string CertificateDigest { get; init; } = "";

    /// <summary>Gets the identity of a caller without a certificate.</summary>
    public static CallerIdentity Anonymous { get; } = new(CallerRole.None);
}
