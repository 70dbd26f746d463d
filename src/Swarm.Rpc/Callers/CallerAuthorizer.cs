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
    internal IReadOnlyList<string> CriticalFeatureMethods => rules.CriticalFeatureMethods;

    /// <summary>Gets a peer's role, or <c>None</c> if its certificate is not accepted.</summary>
    public CallerRole GetRole(PeerIdentity peer) => Identify(peer, credentials.Current, out _).Role;

    /// <summary>Gets a peer's role, treating a demoted manager as a worker even if it still holds a manager certificate.</summary>
    internal CallerRole GetCurrentRole(PeerIdentity peer) => WithStoredRole(Identify(peer, credentials.Current, out _), method: "").Role;

    /// <summary>
    /// Checks whether a peer may call a method. Only the request path is needed, so a server can reject the call before reading the body.
    /// </summary>
    /// <returns>The rejection status, or null if the call can proceed to full authorization.</returns>
    public Status? CheckPeer(PeerIdentity peer, string method, out CallerRole role)
    {
        // Let managers through: they may be forwarding, and AuthorizeCall checks the original caller. Let unknown methods through too,
        // because newer nodes rely on gRPC's Unimplemented response for feature detection.
        AllowedCallers allowed = rules.Roles(method);
        CallerIdentity caller = WithStoredRole(Identify(ForMethod(peer, allowed), credentials.Current, out Problem problem), method);
        role = caller.Role;
        if (allowed != AllowedCallers.None && IsClosedByReservation(caller, allowed))
        {
            return RejectReserved(method);
        }

        try
        {
            return role == CallerRole.Manager || allowed == AllowedCallers.None || IsAllowed(GetEffectiveRole(caller, allowed), allowed)
                ? null
                : Explain(role, allowed, method, problem);
        }
        catch (SwarmException e)
        {
            // The client role granted to workers is not known yet.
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
            // File permissions protect the socket, so any process that can open it acts as this node.
            return new CallerIdentity(
                own?.Role == NodeRole.Worker ? CallerRole.Worker : CallerRole.Manager,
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
            // Let a demoted manager through so that it learns of its removal from the Raft group. The services accept nothing else from a
            // worker.
            return caller with { Role = CallerRole.Worker };
        }

        caller = WithStoredRole(caller, method);
        if (IsClosedByReservation(caller, allowed))
        {
            throw new RpcException(RejectReserved(method));
        }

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

    /// <summary>Verifies that a client is still authorized for an in-flight call.</summary>
    /// <param name="client">The client, from <see cref="AuthorizeCall"/>.</param>
    /// <param name="peer">The connection's peer. For a forwarded call, this is the forwarding manager.</param>
    /// <exception cref="RpcException">
    /// PermissionDenied: the client was revoked, its certificate has expired, or the cluster no longer allows clients on workers.
    /// Unavailable: clients on workers are now read-only; retry to pick up the new role.
    /// </exception>
    internal void CheckOpenCall(CallerIdentity client, PeerIdentity peer)
    {
        // The certificate of a demoted manager, or of a manager that forwarded the call, does not show that the caller is a worker.
        bool isWorker = CallerRoles.Parse(peer.Subject?.OrganizationalUnit ?? "") == CallerRole.Worker || rules.IsWorker(client.NodeId);
        string problem = GetBlockReason(client.NodeId, isWorker ? CallerRole.Worker : client.Role);
        CallerRole role = isWorker && problem.Length == 0 ? rules.WorkerClientRole(client.NodeId) : client.Role;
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
            // The call's responses may contain data that the client is no longer allowed to read.
            throw RpcErrors.ToRpcException(
                new SwarmException(SwarmErrorCode.Unavailable, "the cluster's worker permissions have changed. Retry the call")
            );
        }
    }

    /// <summary>Verifies that a node may still exchange messages on an in-flight call.</summary>
    /// <returns>The updated identity if the caller is a Raft member that was demoted during the call; otherwise, null.</returns>
    /// <exception cref="RpcException">PermissionDenied: the node was removed from the cluster, or reserved.</exception>
    internal CallerIdentity? CheckOpenNodeCall(CallerIdentity node, PeerIdentity peer, string method)
    {
        if (node.IsLocal)
        {
            return null;
        }

        if (GetBlockReason(node.NodeId, node.Role) is { Length: > 0 } problem)
        {
            throw new RpcException(Reject(problem));
        }

        if (IsClosedByReservation(WithStoredRole(node, method), rules.Roles(method)) && !IsConsensus(method))
        {
            throw new RpcException(RejectReserved(method));
        }

        return IsFormerManager(peer, node, method) && IsConsensus(method) ? node with { Role = CallerRole.Worker } : null;
    }

    /// <summary>Gets whether a caller's permission must be checked again before each response.</summary>
    internal bool MustCheckResponses(CallerIdentity caller, string method)
    {
        // A former member must still learn of its removal from the Raft group.
        return !caller.IsLocal && !IsConsensus(method) && !rules.Roles(method).HasFlag(AllowedCallers.Anyone);
    }

    /// <summary>Gets whether a method is a write to the control API. It never waits for news, and may itself revoke its caller.</summary>
    internal bool IsControlWrite(string method) =>
        method.StartsWith("/docker.swarmkit.v1.Control/", StringComparison.Ordinal)
        && !rules.Roles(method).HasFlag(AllowedCallers.ReadOnlyClient);

    /// <summary>Verifies that the caller of a completed unary call, which may have been a long poll, can still have its response.</summary>
    /// <exception cref="RpcException">OutcomeUnknown: the caller was removed, demoted, revoked or reserved during the call.</exception>
    internal void CheckUnaryResponse(CallerIdentity caller, PeerIdentity peer, string method)
    {
        try
        {
            if (caller.Role.IsClient())
            {
                CheckOpenCall(caller, peer);
                return;
            }

            CheckOpenNodeCall(caller, peer, method);
            AllowedCallers allowed = rules.Roles(method);
            CallerRole role = GetEffectiveRole(WithStoredRole(caller, method), allowed);
            if (!IsAllowed(role, allowed) || (role == CallerRole.ReadOnlyClient && caller.Role == CallerRole.Manager))
            {
                throw NoLongerManager(caller.NodeId);
            }
        }
        catch (RpcException e)
        {
            // The handler has already run, so the caller must not conclude that the call had no effect.
            throw RpcErrors.ToRpcException(
                new SwarmException(SwarmErrorCode.OutcomeUnknown, $"the call ran, but its response was withheld. {e.Status.Detail}")
            );
        }
    }

    /// <summary>
    /// Gets the nodes that must remain managers for the duration of a call: the forwarding node and, if the method requires that role, the
    /// caller.
    /// </summary>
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

    /// <summary>Throws if any of the nodes has been demoted or removed.</summary>
    /// <exception cref="RpcException">Unavailable: a node is no longer a manager. A retry uses its new role.</exception>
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

    private static Status RejectReserved(string method) =>
        Reject($"{method} is closed to reserved nodes, which only run their own tasks. Make this call from an unreserved node");

    // Also checks client roles, which is how an application on a worker appears in a forwarded call.
    private bool IsClosedByReservation(CallerIdentity caller, AllowedCallers allowed) =>
        (allowed & (AllowedCallers.ReservedWorker | AllowedCallers.Anyone)) == 0
        && caller.Role != CallerRole.Manager
        && rules.IsReservedWorker(caller.NodeId);

    private string GetBlockReason(string id, CallerRole role)
    {
        if (!rules.IsBlacklisted(id))
        {
            return "";
        }

        return role.IsClient()
            ? "this client was revoked. Request a new client file from a cluster administrator"
            : RpcErrors.DescribeRemovedNode(id);
    }

    private string GetExpiry(PeerIdentity peer) =>
        peer.NotAfter < time.GetUtcNow() ? $"the caller's certificate expired at {peer.NotAfter:u}" : "";

    // Let a node renew a certificate that expired while it was offline. Expiration is waived only for methods that anonymous callers can
    // use anyway.
    private static PeerIdentity ForMethod(PeerIdentity peer, AllowedCallers allowed) =>
        peer.IsLatestCertificate && allowed.HasFlag(AllowedCallers.Anyone) ? peer with { NotAfter = DateTimeOffset.MaxValue } : peer;

    // A caller whose certificate is rejected is treated as anonymous and can still join.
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
            problem = GetBlockReason(subject.CommonName, role);
            isRevoked = problem.Length > 0 && role.IsClient();
        }

        found = new Problem(problem, isRevoked);
        CallerIdentity caller =
            problem.Length > 0
                ? CallerIdentity.Anonymous
                : new CallerIdentity(role, subject!.CommonName, subject.Organization) { CertificateDigest = peer.CertificateDigest };
        return caller with { RemoteAddress = peer.RemoteAddress };
    }

    // A demoted manager's certificate stays valid until it expires, so check the stored role. Raft calls are exempt: Raft tracks membership
    // itself and must work even when a member's state is stale.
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

    // An application on a worker uses the node's certificate, and can act as a client if the cluster allows it.
    private CallerRole GetEffectiveRole(CallerIdentity caller, AllowedCallers allowed) =>
        caller.Role == CallerRole.Worker
        && !IsAllowed(caller.Role, allowed)
        && allowed.HasFlag(AllowedCallers.Client)
        && !allowed.HasFlag(AllowedCallers.ExceptWorkers)
        && rules.WorkerClientRole(caller.NodeId) is not CallerRole.None and var client
            ? client
            : caller.Role;

    private static Status Explain(CallerRole role, AllowedCallers allowed, string method, Problem problem) =>
        Reject(
            problem switch
            {
                { IsRevoked: true } => problem.Text,
                { Text.Length: > 0 } => $"{method} is for {Describe(allowed)}; {problem.Text}",
                _ when role == CallerRole.Worker && method.EndsWith("/OpenBackend", StringComparison.Ordinal) =>
                    $"this worker is not a gateway. To allow it, run on a manager: swarmctl node update NODE --label-add {GatewayLabels.NodeLabel}=true",
                _ => $"{method} is for {Describe(allowed)}; the caller is {Describe(role, allowed)}",
            }
        );

    private static bool IsAllowed(CallerRole role, AllowedCallers allowed) =>
        role switch
        {
            CallerRole.Client => allowed.HasFlag(AllowedCallers.Client),
            CallerRole.ReadOnlyClient => allowed.HasFlag(AllowedCallers.ReadOnlyClient),
            CallerRole.RestrictedClient => allowed.HasFlag(AllowedCallers.RestrictedClient),
            CallerRole.SandboxClient => allowed.HasFlag(AllowedCallers.SandboxClient),
            _ when allowed.HasFlag(AllowedCallers.Anyone) => true,
            CallerRole.Manager => allowed.HasFlag(AllowedCallers.Manager),
            CallerRole.Worker => allowed.HasFlag(AllowedCallers.Worker),
            _ => false,
        };

    private static string Describe(AllowedCallers allowed) =>
        (allowed & ~(AllowedCallers.ExceptWorkers | AllowedCallers.ReservedWorker | AllowedCallers.SandboxClient)) switch
        {
            AllowedCallers.None => "nobody, because it has no declared roles (FeatureBuilder.AddMethod)",
            AllowedCallers.Manager => "managers",
            AllowedCallers.Worker => "workers",
            AllowedCallers.Manager | AllowedCallers.Client => "managers and clients with write access",
            AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ReadOnlyClient => "managers and clients",
            _ => "cluster nodes",
        };

    private static string Describe(CallerRole role, AllowedCallers allowed) =>
        role switch
        {
            CallerRole.ReadOnlyClient => "a read-only client",
            CallerRole.RestrictedClient => "a restricted client",
            CallerRole.SandboxClient => "a sandbox-only client",
            CallerRole.Worker when allowed.HasFlag(AllowedCallers.ExceptWorkers) =>
                "a worker. An application on a worker needs a client file for this call. To create one, run on a manager: "
                    + "swarmctl client create (in C#: Clients.CreateAsync)",
            CallerRole.Worker when allowed.HasFlag(AllowedCallers.Client) => "a worker. To allow this, run on a manager: "
                + $"swarmctl cluster update default --worker-clients {(allowed.HasFlag(AllowedCallers.ReadOnlyClient) ? "read-only" : "full")}",
            _ => $"a {role.ToString().ToLowerInvariant()}",
        };

    /// <summary>The reason a caller's certificate was rejected. <c>Text</c> is empty if it was accepted.</summary>
    private readonly record struct Problem(string Text, bool IsRevoked);
}

/// <summary>Maps caller roles to and from certificate organizational units.</summary>
internal static class CallerRoles
{
    /// <summary>Gets the role for an organizational unit, or <c>None</c> if it is unrecognized.</summary>
    public static CallerRole Parse(string organizationalUnit) =>
        organizationalUnit switch
        {
            SwarmRoleNames.Manager => CallerRole.Manager,
            SwarmRoleNames.Worker => CallerRole.Worker,
            SwarmRoleNames.Client => CallerRole.Client,
            SwarmRoleNames.ReadOnlyClient => CallerRole.ReadOnlyClient,
            SwarmRoleNames.RestrictedClient => CallerRole.RestrictedClient,
            SwarmRoleNames.SandboxClient => CallerRole.SandboxClient,
            _ => CallerRole.None,
        };

    /// <summary>Gets the organizational unit for a role, or an empty string for <c>None</c>.</summary>
    public static string ToOrganizationalUnit(this CallerRole role) =>
        role switch
        {
            CallerRole.Manager => SwarmRoleNames.Manager,
            CallerRole.Worker => SwarmRoleNames.Worker,
            CallerRole.Client => SwarmRoleNames.Client,
            CallerRole.ReadOnlyClient => SwarmRoleNames.ReadOnlyClient,
            CallerRole.RestrictedClient => SwarmRoleNames.RestrictedClient,
            CallerRole.SandboxClient => SwarmRoleNames.SandboxClient,
            _ => "",
        };

    /// <summary>Checks whether the caller is a client rather than a node.</summary>
    public static bool IsClient(this CallerRole role) =>
        role is CallerRole.Client or CallerRole.ReadOnlyClient or CallerRole.RestrictedClient or CallerRole.SandboxClient;
}

/// <summary>A simple implementation of <see cref="ICallerIdentity"/>.</summary>
/// <param name="NodeId">The node or client ID, or empty for an anonymous caller.</param>
/// <param name="Organization">The cluster ID, or empty for an anonymous caller.</param>
/// <param name="RemoteAddress">The caller's address, or empty if unknown or local.</param>
/// <param name="IsLocal">True if the call came from this node.</param>
/// <param name="ForwardedBy">The forwarding manager's ID, or empty if the call was not forwarded.</param>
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
