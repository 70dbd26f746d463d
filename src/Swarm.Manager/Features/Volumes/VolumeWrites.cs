// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager;

/// <summary>Stores the results of storage plugin calls. Each write rechecks the state, which may have changed during the call.</summary>
internal static class VolumeWrites
{
    /// <summary>Records that the plugin created a volume.</summary>
    public static void SetCreated(IStoreTransaction tx, string volumeId, VolumeInfo info)
    {
        if (tx.Get<Volume>(volumeId) is { } volume && !volume.IsCreated())
        {
            tx.Update(volume.WithVolumeInfo(info).WithProblem(""));
        }
    }

    /// <summary>Records that the plugin attached a volume to a node.</summary>
    public static void SetPublished(IStoreTransaction tx, VolumeAction action, IReadOnlyDictionary<string, string> context)
    {
        if (Find(tx, action, State.PendingPublish) is (var volume, var status))
        {
            VolumePublishStatus published = status.WithState(State.Published).WithPublishContext(context).WithMessage("");
            if (status.PublishContext.TryGetValue(ClusterVolumes.PluginNodeIdKey, out string? pluginNodeId))
            {
                published.PublishContext[ClusterVolumes.PluginNodeIdKey] = pluginNodeId;
            }

            tx.Update(volume.WithStatus(action.NodeId, published));
        }
    }

    /// <summary>Records that the plugin detached a volume from a node.</summary>
    public static void SetUnpublished(IStoreTransaction tx, VolumeAction action)
    {
        if (Find(tx, action, State.PendingUnpublish) is (var volume, _))
        {
            tx.Update(volume.WithStatus(action.NodeId, null));
        }
    }

    /// <summary>Records that a node released a volume. Does nothing unless a release was requested.</summary>
    public static void SetReleased(IStoreTransaction tx, string volumeId, string nodeId)
    {
        if (tx.Get<Volume>(volumeId) is { } volume && volume.FindStatus(nodeId) is { State: State.PendingNodeUnpublish } status)
        {
            tx.Update(volume.WithStatus(nodeId, status.WithState(State.PendingUnpublish)));
        }
    }

    /// <summary>Records a failed call's error on the volume, where users can see it.</summary>
    public static void SetProblem(IStoreTransaction tx, VolumeAction action, string reason)
    {
        if (tx.Get<Volume>(action.VolumeId) is not { } volume)
        {
            return;
        }

        if (action.NodeId.Length == 0)
        {
            if (volume.GetProblem() != reason)
            {
                tx.Update(volume.WithProblem(reason));
            }
        }
        else if (volume.FindStatus(action.NodeId) is { } status && status.Message != reason)
        {
            tx.Update(volume.WithStatus(action.NodeId, status.WithMessage(reason)));
        }
    }

    /// <summary>Removes a volume that the plugin has deleted.</summary>
    public static void Remove(IStoreTransaction tx, string volumeId)
    {
        if (tx.Get<Volume>(volumeId) is { PendingDelete: true })
        {
            tx.Remove<Volume>(volumeId);
        }
    }

    private static (Volume Volume, VolumePublishStatus Status)? Find(IStoreTransaction tx, VolumeAction action, State state) =>
        tx.Get<Volume>(action.VolumeId) is { } volume && volume.FindStatus(action.NodeId) is { } status && status.State == state
            ? (volume, status)
            : null;
}
