// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Removes nodes that requested a certificate but never opened a session. Their start failed, and a later start with the same token joins
/// as a new node. Without this controller, they would stay in the list of nodes without a name. Not thread-safe.
/// </summary>
/// <remarks>
/// Their certificates are blocked, because an operator can no longer see these nodes. A manager is demoted first, so that it leaves the
/// Raft group before its certificate is blocked.
/// </remarks>
internal sealed class UnusedNodeRemoval : IController
{
    /// <summary>The time that a new node has to open its first session: 10 min.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>The maximum length of the blacklist. If it is reached, unused nodes stay in the list of nodes.</summary>
    public const int MaxBlacklist = 1_000;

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
        if (context.Head.Get<Node>(id) is not { } node || !IsUnused(node) || node.Meta?.CreatedAt.ToTime() is not { } created)
        {
            return true;
        }

        DateTimeOffset due = context.Time.GetStart(created).After(Timeout);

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

        return context.Head.GetByName<Cluster>(SwarmDefaults.ClusterName) is not { } cluster
            || cluster.BlacklistedCertificates.Count >= MaxBlacklist
            || context.TryUpdateOrSkip(node, tx => Remove(tx, node, cluster));
    }

    private static void Remove(IStoreTransaction tx, Node node, Cluster cluster)
    {
        CertificateBlacklist.AddNode(tx, cluster, node.Id);
        tx.Remove<Node>(node.Id);
    }

    // Only nodes that joined with a token have a certificate request. The first session sets the description and the address.
    private static bool IsUnused(Node node) =>
        node is { Description: null, Certificate.Csr.IsEmpty: false } && string.IsNullOrEmpty(node.Status?.Addr);

    private void Enqueue(Node node)
    {
        if (IsUnused(node))
        {
            _work.Add(node.Id);
        }
    }
}
