// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Requests and releases cluster volumes on nodes, and stops the tasks of drained volumes. Not thread-safe.
/// </summary>
/// <remarks>
/// A node's volumes are derived from its tasks and tracked in each volume's <c>publish_status</c>, as in SwarmKit. Because a plugin may
/// detach immediately, a volume is released only after its last task on the node has exited or the node has been removed. SwarmKit rejects
/// a drained volume's tasks, which hides when they actually exit, so this controller shuts them down instead. The orchestrators then
/// replace them.
/// </remarks>
internal sealed class VolumeController : IController
{
    private readonly WorkQueue<(string VolumeId, string NodeId)> _uses = new();
    private readonly WorkQueue<string> _drained = new();

    public string Name => "volumes";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEach<Volume>(volume => Enqueue(volume, null));
        context.ForEach<ClusterTask>(Enqueue);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Volume when change.New is Volume volume:
                Enqueue(volume, change.Old as Volume);
                break;
            case ClusterTask task
                when change.Old is not ClusterTask old
                    || change.New is null
                    || old.HoldsResources() != task.HoldsResources()
                    || old.NodeId != task.NodeId:
                Enqueue(task);
                break;
            case Node node when change.New is null || !Equals((change.Old as Node)?.Description?.CsiInfo, node.Description?.CsiInfo):
                foreach (Volume volume in head.All<Volume>().Where(v => v.FindStatus(node.Id) is not null))
                {
                    _uses.Add((volume.Id, node.Id));
                }

                break;
        }
    }

    public bool Reconcile(IControllerContext context) => !_drained.TryProcessAll(context, Drain) || !_uses.TryProcessAll(context, Update);

    private static Volume? Plan(Volume volume, string nodeId, IStoreReader head)
    {
        VolumePublishStatus? status = volume.FindStatus(nodeId);
        bool isNodeKnown = head.Get<Node>(nodeId) is not null;
        bool isUsed = isNodeKnown && head.TasksByNode(nodeId).Any(t => Uses(t, volume.Id));
        State? next = status?.State switch
        {
            null => isUsed ? State.PendingPublish : null,

            // The publish call may already be in flight, so it has to be undone.
            State.PendingPublish => isUsed ? null : State.PendingUnpublish,
            State.Published when isUsed => null,
            State.Published => isNodeKnown ? State.PendingNodeUnpublish : State.PendingUnpublish,

            // A new task that needs the volume waits for the release to finish, after which the volume is requested again.
            State.PendingNodeUnpublish => isNodeKnown ? null : State.PendingUnpublish,
            _ => null,
        };
        if (next is { } state)
        {
            return volume.WithStatus(nodeId, (status ?? new VolumePublishStatus { NodeId = nodeId }).WithState(state).WithMessage(""));
        }

        return status is null ? null : RecordPluginNodeId(volume, status, head.Get<Node>(nodeId));
    }

    private static Volume? RecordPluginNodeId(Volume volume, VolumePublishStatus status, Node? node)
    {
        string? id = node?.Description?.CsiInfo.FirstOrDefault(info => info.PluginName == volume.Spec?.Driver?.Name)?.NodeId;
        string? recorded = status.PublishContext.GetValueOrDefault(ClusterVolumes.PluginNodeIdKey);

        // Once attached, a volume must be detached with the same ID.
        if (id is null || id == recorded || (recorded is not null && status.State != State.PendingPublish))
        {
            return null;
        }

        VolumePublishStatus changed = status.Clone();
        changed.PublishContext[ClusterVolumes.PluginNodeIdKey] = id;
        return volume.WithStatus(status.NodeId, changed);
    }

    private static bool Drain(IControllerContext context, string id) =>
        context.Head.Get<Volume>(id) is not { Spec.Availability: Availability.Drain } volume || Drain(context, volume);

    private static bool Drain(IControllerContext context, Volume volume)
    {
        List<ClusterTask> tasksWithVolume = volume
            .PublishStatus.SelectMany(s => context.Head.TasksByNode(s.NodeId))
            .Where(t => Uses(t, volume.Id) && t.DesiredState <= TaskState.Complete)
            .ToList();
        foreach (ClusterTask task in tasksWithVolume)
        {
            if (!context.TryUpdateOrSkip(task, tx => tx.SetDesiredState(task.Id, TaskState.Shutdown)))
            {
                return false;
            }
        }

        return true;
    }

    private static bool Update(IControllerContext context, (string VolumeId, string NodeId) use) =>
        context.Head.Get<Volume>(use.VolumeId) is not { } volume
        || Plan(volume, use.NodeId, context.Head) is not { } changed
        || context.TryUpdateOrSkip(volume, tx => tx.Update(changed));

    private static bool Uses(ClusterTask task, string volumeId) =>
        task.HoldsResources() && task.ObservedState() >= TaskState.Assigned && task.GetVolumes().Any(v => v.Id == volumeId);

    private void Enqueue(Volume volume, Volume? old)
    {
        if (volume.Spec?.Availability == Availability.Drain && old?.Spec?.Availability != Availability.Drain)
        {
            _drained.Add(volume.Id);
        }

        foreach (VolumePublishStatus status in volume.PublishStatus.Concat(old?.PublishStatus ?? []))
        {
            _uses.Add((volume.Id, status.NodeId));
        }
    }

    private void Enqueue(ClusterTask task)
    {
        if (task.NodeId.Length > 0)
        {
            foreach (VolumeAttachment volume in task.GetVolumes())
            {
                _uses.Add((volume.Id, task.NodeId));
            }
        }
    }
}
