// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Removes nodes that will not be used again. Not thread-safe.
/// <list type="bullet">
/// <item>Nodes that requested a certificate but never opened a session. If restarted with the same token, they join as new nodes.</item>
/// <item>Worker peers that remain DOWN, and have no last copy of any data. If they come back, they join as new nodes.</item>
/// </list>
/// </summary>
/// <remarks>
/// Their certificates are blocked, because an operator can no longer see these nodes. A manager is demoted first, so that it leaves the
/// Raft group before its certificate is blocked.
/// </remarks>
internal sealed class UnusedNodeRemoval : IController
{
    /// <summary>How long a new node has to open its first session.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>How long an ephemeral peer can stay DOWN before it is removed. Longer than a host takes to shut down.</summary>
    public static readonly TimeSpan EphemeralTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long a peer with a persistent state directory can stay offline after a graceful shutdown.</summary>
    public static readonly TimeSpan StoppedTimeout = TimeSpan.FromDays(1);

    /// <summary>The certificate blacklist size at which unused nodes are no longer removed.</summary>
    public const int MaxBlacklist = 1_000;

    /// <summary>The blacklist limit for peers, which is higher because every deployment replaces them all.</summary>
    public const int MaxBlacklistForPeers = 10_000;

    private static readonly TimeSpan BlacklistCheckInterval = TimeSpan.FromHours(1);

    private readonly WorkQueue<string> _work = new();

    public string Name => "unused-nodes";

    public void Initialize(IControllerInitContext context) => context.ForEach<Node>(Enqueue);

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.New is Node node)
        {
            Enqueue(node);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in context.DueTimers)
        {
            _work.Add(id);
        }

        return !_work.TryProcessAll(context, Check);
    }

    // Returns false if the current turn has no room for more writes.
    private static bool Check(IControllerContext context, string id)
    {
        if (context.Head.Get<Node>(id) is not { } node || FindWait(node) is not ({ } since, var timeout))
        {
            return true;
        }

        DateTimeOffset due = context.Time.GetStart(since).After(timeout);

        if (due > context.Now)
        {
            context.SetTimer(node.Id, due);
            return true;
        }

        if (LastCopies.Find(context.Head, node).Length > 0)
        {
            context.SetTimer(node.Id, context.Now + timeout);
            return true;
        }

        if (node.Role == NodeRole.Manager)
        {
            return node.Spec is not { DesiredRole: NodeRole.Manager } spec
                || context.TryUpdateOrSkip(node, tx => tx.Update(node.WithSpec(spec.WithDesiredRole(NodeRole.Worker))));
        }

        if (context.Head.GetByName<Cluster>(SwarmDefaults.ClusterName) is not { } cluster)
        {
            return true;
        }

        if (cluster.BlacklistedCertificates.Count >= (node.IsPeer() ? MaxBlacklistForPeers : MaxBlacklist))
        {
            context.SetTimer(node.Id, context.Now + BlacklistCheckInterval);
            return true;
        }

        return context.TryUpdateOrSkip(node, tx => Remove(tx, node, cluster));
    }

    private static void Remove(IStoreTransaction tx, Node node, Cluster cluster)
    {
        CertificateBlacklist.AddNode(tx, cluster, node.Id);
        tx.Remove<Node>(node.Id);
        HostnameReservations.Release(tx, node.Id);
    }

    // Returns null if the node should be kept.
    private static (DateTimeOffset? Since, TimeSpan Timeout)? FindWait(Node node)
    {
        if (IsUnused(node))
        {
            return (node.Meta?.CreatedAt.ToTime(), Timeout);
        }

        if (node is not { Status.State: NodeStatus.Types.State.Down, Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker })
        {
            return null;
        }

        DateTimeOffset? changed = node.Meta?.UpdatedAt.ToTime();
        if (node.IsEphemeral())
        {
            return (changed, EphemeralTimeout);
        }

        // Keep failed machines listed so that the operator can see them.
        return node.IsPeer() && node.HasAnnouncedStop() ? (changed, StoppedTimeout) : null;
    }

    // Only nodes that joined with a token have a certificate request. The first session sets the description and the address.
    private static bool IsUnused(Node node) =>
        node is { Description: null, Certificate.Csr.IsEmpty: false } && string.IsNullOrEmpty(node.Status?.Addr);

    private void Enqueue(Node node)
    {
        if (FindWait(node) is not null)
        {
            _work.Add(node.Id);
        }
    }
}
