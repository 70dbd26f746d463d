// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Marks tasks on removed nodes as ORPHANED, which releases their resources and allows them to be replaced.</summary>
/// <remarks>
/// Uses one transaction per task, because a node's tasks may not fit in a single log entry. If leadership changes partway through, the new
/// leader finishes the work. Not thread-safe.
/// </remarks>
internal sealed class NodeRemoval : IController
{
    /// <summary>The status message of an orphaned task.</summary>
    public const string OrphanedMessage = "Task belonged to a node that has been deleted";

    private readonly WorkQueue<string> _work = new();

    public string Name => "node-removal";

    public void Initialize(IControllerInitContext context) => context.ForEach<ClusterTask>(task => Enqueue(task, context.Head));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Action == ChangeAction.Remove && change.Old is Node node)
        {
            foreach (ClusterTask task in head.TasksByNode(node.Id))
            {
                Enqueue(task, head);
            }
        }
        else if (change.New is ClusterTask task)
        {
            Enqueue(task, head);
        }
    }

    public bool Reconcile(IControllerContext context) => !_work.TryProcessAll(context, TryOrphan);

    private static bool TryOrphan(IControllerContext context, string id) =>
        context.Head.Get<ClusterTask>(id) is not { } task
        || !IsLost(task, context.Head)
        || context.TryUpdateOrSkip(task, tx => Orphan(tx, task));

    private static void Orphan(IStoreTransaction tx, ClusterTask task) =>
        tx.Update(
            task.WithStatus(
                new ClusterTaskStatus
                {
                    State = TaskState.Orphaned,
                    Message = OrphanedMessage,
                    Timestamp = tx.Now,
                }
            )
        );

    private static bool IsLost(ClusterTask task, IStoreReader head) =>
        task.NodeId.Length > 0 && !task.ObservedState().IsTerminal() && head.Get<Node>(task.NodeId) is null;

    private void Enqueue(ClusterTask task, IStoreReader head)
    {
        if (IsLost(task, head))
        {
            _work.Add(task.Id);
        }
    }
}
