// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager;

/// <content>
/// Cluster volumes. A node receives a volume after the plugin has attached it, and a removal when the node must release it. The removal
/// contains all data, because the node may have restarted.
/// </content>
internal sealed partial class AssignmentSet
{
    private readonly Dictionary<string, AssignmentChange> _sentVolumes = new(StringComparer.Ordinal);
    private readonly InsertionOrderSet<string> _markedVolumes = new();

    /// <summary>Marks a volume that is or was on this node, because it may have changed.</summary>
    public void MarkVolume(string volumeId) => _markedVolumes.Add(volumeId);

    private void MarkVolumes(IStoreReader view)
    {
        foreach (string id in _sentVolumes.Keys.Order(StringComparer.Ordinal))
        {
            _markedVolumes.Add(id);
        }

        foreach (Volume volume in view.All<Volume>().Where(v => v.FindStatus(nodeId) is not null))
        {
            _markedVolumes.Add(volume.Id);
        }
    }

    // The plugin on the node needs the secrets of a volume.
    private void CountVolumeSecrets(IStoreReader view)
    {
        foreach (string id in _markedVolumes)
        {
            Volume? volume = view.Get<Volume>(id);
            bool isNeeded = volume?.FindStatus(nodeId)?.State is State.Published or State.PendingNodeUnpublish;
            IEnumerable<VolumeSecret> needed = isNeeded ? volume!.Spec.Secrets : [];
            SetDependencies(id, [.. needed.Select(static s => new DependencyKey(ResourceType.Secret, s.Secret)).Distinct()]);
        }
    }

    // The first message contains all volumes, because the node releases missing volumes.
    private void TakeVolumes(IStoreReader view, Page page, bool force) =>
        _markedVolumes.RemoveWhere(id => (force || page.HasSpace) && TakeVolume(view.Get<Volume>(id), id, page, force));

    private bool TakeVolume(Volume? volume, string id, Page page, bool force)
    {
        AssignmentChange? sent = _sentVolumes.GetValueOrDefault(id);
        AssignmentChange? current = GetChange(volume, sent);
        if (current is not null && !current.Equals(sent) && !page.TryAdd(current, force))
        {
            return false;
        }

        if (current is null || volume is null)
        {
            _sentVolumes.Remove(id);
        }
        else
        {
            _sentVolumes[id] = current;
        }

        return true;
    }

    private AssignmentChange? GetChange(Volume? volume, AssignmentChange? sent)
    {
        if (volume?.FindStatus(nodeId) is not { } status)
        {
            // A user removed the volume by force.
            return sent is { Action: AssignmentChange.Types.AssignmentAction.Update }
                ? Change(sent.Assignment, AssignmentChange.Types.AssignmentAction.Remove) : null;
        }

        return status.State switch
        {
            State.Published => Change(ToAssignment(volume, status), AssignmentChange.Types.AssignmentAction.Update),
            State.PendingNodeUnpublish => Change(ToAssignment(volume, status), AssignmentChange.Types.AssignmentAction.Remove),
            _ => null,
        };
    }

    private static Assignment ToAssignment(Volume volume, VolumePublishStatus status)
    {
        var assignment = new VolumeAssignment
        {
            Id = volume.Id,
            VolumeId = volume.VolumeInfo.VolumeId,
            Driver = volume.Spec.Driver,
            AccessMode = volume.Spec.AccessMode,
            VolumeContext = { volume.VolumeInfo.VolumeContext },
            PublishContext = { status.PublishContext },
            Secrets = { volume.Spec.Secrets },
        };
        return new Assignment { Volume = assignment };
    }
}
