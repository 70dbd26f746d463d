// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Updates and removes nodes. Each method runs in a single transaction.</summary>
internal static class NodeCommands
{
    /// <summary>Rejects a demotion that would remove the last manager or break quorum.</summary>
    /// <param name="desired">The new role.</param>
    /// <param name="members">The managers and their status, or an empty list if unknown.</param>
    public static void CheckRole(IStoreReader state, Node stored, NodeRole desired, IReadOnlyList<ManagerMember> members)
    {
        NodeRole before = stored.Spec?.DesiredRole ?? NodeRole.Worker;
        if (before == NodeRole.Manager && desired == NodeRole.Worker)
        {
            ControlRules.NodeLastManager.Require(HasOtherManager(state, stored, members));
            CheckQuorum(stored, members);
        }
    }

    // Managers that left the cluster or predate a forced new cluster keep the manager role but are not Raft members, so they do not count.
    // Neither do members being demoted.
    private static bool HasOtherManager(IStoreReader state, Node node, IReadOnlyList<ManagerMember> members) =>
        members.Count == 0
            ? state.All<Node>().Any(n => n.Id != node.Id && n.Spec?.DesiredRole == NodeRole.Manager)
            : members.Any(m => m.NodeId != node.Id && !m.IsLearner && state.Get<Node>(m.NodeId)?.Spec?.DesiredRole == NodeRole.Manager);

    // The remaining managers must still have a reachable majority. ManagerMembership checks this again before it removes the member.
    private static void CheckQuorum(Node node, IReadOnlyList<ManagerMember> members)
    {
        ManagerMember[] voters = [.. members.Where(static m => !m.IsLearner)];
        ManagerMember[] rest = [.. voters.Where(m => m.NodeId != node.Id)];
        int reachable = rest.Count(static m => m.Reachability == RaftMemberStatus.Types.Reachability.Reachable);
        ControlRules.NodeDemoteQuorum.Require(rest.Length == voters.Length || reachable >= (rest.Length / 2) + 1, rest.Length, reachable);
    }

    /// <summary>
    /// Returns the node with the requested spec applied. A new drain is given a deadline; a drain in progress keeps its deadline by
    /// default.
    /// </summary>
    public static Node ApplySpec(IStoreTransaction tx, Node stored, NodeSpec requested)
    {
        DrainRules.ValidateDeadline(requested);
        CheckReservation(stored, requested);
        Node plain = stored.WithSpec(DrainRules.WithDeadline(requested, null, null));
        if (requested.Availability != NodeSpec.Types.Availability.Drain)
        {
            return plain;
        }

        TimeSpan? deadline = DrainRules.FindStart(requested) is null ? DrainRules.FindDeadline(requested) : null;
        if (deadline is null && stored.Spec?.Availability == NodeSpec.Types.Availability.Drain)
        {
            return stored.WithSpec(
                DrainRules.WithDeadline(requested, DrainRules.FindDeadline(stored.Spec), DrainRules.FindStart(stored.Spec))
            );
        }

        Node draining = stored.WithSpec(
            DrainRules.WithDeadline(requested, deadline ?? DrainRules.DefaultDeadline, tx.Now.ToDateTimeOffset())
        );
        return deadline != TimeSpan.Zero && (draining.HasMovingTasks(tx) || draining.WaitsForOtherDrains(tx)) ? draining : plain;
    }

    // A manager that reported a reservation itself is already in this state, and must stay editable.
    private static void CheckReservation(Node stored, NodeSpec requested)
    {
        static bool IsBoth(Node node) => node.Spec?.DesiredRole == NodeRole.Manager && ReservedNodes.Of(node).Length > 0;

        ControlRules.NodeReservedManager.Require(!IsBoth(stored.WithSpec(requested)) || IsBoth(stored), stored.Id);
    }

    /// <summary>Removes a node and blocks its certificates.</summary>
    /// <param name="force">True to remove the node even if it is READY or has the last copy of some data.</param>
    /// <param name="issuer">Reads the node's certificate.</param>
    /// <param name="members">The managers and their status, or an empty list if unknown.</param>
    public static void Remove(IStoreTransaction tx, Node node, bool force, CertificateIssuer issuer, IReadOnlyList<ManagerMember> members)
    {
        // This comes first, because the answer to the other refusals is often to force the removal.
        if (!force)
        {
            LastCopies.RequireNone(tx, node, isLeaving: false);
        }

        // A promoted node that has not joined the Raft group has no vote, so it is safe to remove.
        bool isMember =
            members.Count > 0
                ? members.Any(m => m.NodeId == node.Id)
                : node.Spec?.DesiredRole == NodeRole.Manager || node.Role == NodeRole.Manager;
        bool isReady = !force && node.Status?.State == NodeStatus.Types.State.Ready;

        // A demoted node remains a member for a while. Avoid telling the user to demote it again.
        ControlRules.NodeRemoveManager.Require(!isMember || (isReady && node.Spec?.DesiredRole != NodeRole.Manager), node.Id);
        ControlRules.NodeRemoveReady.Require(!isReady, node.Id);

        Blacklist(tx, node, issuer);

        // A controller cleans up the node's tasks later, since they might not all fit in one log entry.
        tx.Remove<Node>(node.Id);
        HostnameReservations.Release(tx, node.Id);
    }

    private static void Blacklist(IStoreTransaction tx, Node node, CertificateIssuer issuer)
    {
        if (tx.All<Cluster>().FirstOrDefault() is { } cluster)
        {
            CertificateBlacklist.AddNode(tx, cluster, node.Id, NotAfter(node, issuer));
        }
    }

    private static DateTimeOffset? NotAfter(Node node, CertificateIssuer issuer)
    {
        if (node.Certificate is not { Certificate_.IsEmpty: false } stored)
        {
            return null;
        }

        try
        {
            return issuer.ReadSubject(stored.Certificate_).NotAfter;
        }
        catch (SwarmException)
        {
            // An invalid certificate cannot be used, so the cluster's certificate lifetime is a safe fallback.
            return null;
        }
    }
}
