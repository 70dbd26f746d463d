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
/// <item>Nodes that requested a certificate but never opened a session. A later start with the same token joins as a new node.</item>
/// <item>Peers that are workers and stay DOWN. If such a host returns, it joins as a new node.</item>
/// </list>
/// </summary>
/// <remarks>
/// Their certificates are blocked, because an operator can no longer see these nodes. A manager is demoted first, so that it leaves the
/// Raft group before its certificate is blocked.
/// </remarks>
internal sealed class UnusedNodeRemoval : IController
{
    /// <summary>The time that a new node has to open its first session: 10 min.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>The time for which an ephemeral peer can be DOWN. It is longer than the stop of a host.</summary>
    public static readonly TimeSpan EphemeralTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The time for which a peer with a lasting directory can be off after a normal stop.</summary>
    public static readonly TimeSpan StoppedTimeout = TimeSpan.FromDays(1);

    /// <summary>The maximum length of the blacklist. If it is reached, unused nodes stay in the list of nodes.</summary>
    public const int MaxBlacklist = 1_000;

    /// <summary>The same for peers. Each deployment replaces all of them.</summary>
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

    // Returns false if the controller cannot write more in this turn.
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

    // Null if the node is in use.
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

        // A machine that has failed stays in the list, for its operator.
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
