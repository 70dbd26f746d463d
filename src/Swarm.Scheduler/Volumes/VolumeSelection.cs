// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Scheduler;

/// <summary>Determines which volumes a task can use on a given node. This type is not thread-safe.</summary>
/// <param name="getUsers">Gets the tasks using a volume, given its ID.</param>
/// <param name="getUsedVolumes">Gets the volumes in use on the node.</param>
internal sealed class VolumeSelection(Node node, Func<string, IReadOnlyList<VolumeUser>> getUsers, Func<IEnumerable<Volume>> getUsedVolumes)
{
    // The volumes already selected for this task.
    private readonly Dictionary<string, (Volume Volume, bool IsWriter)> _own = new(StringComparer.Ordinal);

    /// <summary>Records a volume as selected for the task.</summary>
    public void Add(Volume volume, bool isReader) => _own[volume.Id] = (volume, !isReader || _own.GetValueOrDefault(volume.Id).IsWriter);

    /// <summary>Determines whether a volume is already selected for the task.</summary>
    public bool Contains(Volume volume) => _own.ContainsKey(volume.Id);

    /// <summary>Explains why the task cannot use a volume on the node.</summary>
    /// <param name="isReader">Whether the mount is read-only.</param>
    /// <param name="isShared">Whether the volume was requested by name, which lets several of the task's mounts share it.</param>
    /// <returns>The reason, or null if the volume is usable.</returns>
    public string? FindProblem(Volume volume, bool isReader, bool isShared)
    {
        string name = volume.Spec?.Annotations?.Name ?? volume.Id;
        if (volume.PendingDelete)
        {
            return $"volume {name} is being removed";
        }

        if (!volume.IsCreated())
        {
            return $"volume {name} has not been created yet";
        }

        if (volume.Spec?.Availability == Availability.Drain)
        {
            return $"volume {name} is drained";
        }

        if (volume.Spec?.Availability == Availability.Pause)
        {
            return $"volume {name} is paused";
        }

        return FindConflict(volume, name, isReader, isShared) ?? FindNodeProblem(volume, name);
    }

    private string? FindConflict(Volume volume, string name, bool isReader, bool isShared)
    {
        VolumeAccessMode access = volume.Spec?.AccessMode ?? new VolumeAccessMode();
        IReadOnlyList<VolumeUser> users = getUsers(volume.Id);
        if (access.Scope == Scope.SingleNode && users.Any(u => u.NodeId != node.Id))
        {
            return $"volume {name} is in use on another node";
        }

        bool isOwn = !isShared && Contains(volume);
        return access.Sharing switch
        {
            Sharing.None when users.Count > 0 || isOwn => $"volume {name} is in use by another task",
            Sharing.ReadOnly when !isReader => $"volume {name} is read-only",
            Sharing.OneWriter when !isReader && (users.Any(static u => !u.IsReader) || (isOwn && _own[volume.Id].IsWriter)) =>
                $"another task is writing to volume {name}",
            _ => null,
        };
    }

    private string? FindNodeProblem(Volume volume, string name)
    {
        string plugin = volume.Spec?.Driver?.Name ?? "";
        NodeCSIInfo? info = node.Description?.CsiInfo.FirstOrDefault(i => i.PluginName == plugin);
        if (info is null)
        {
            return $"no volume plugin {plugin}";
        }

        if (!ClusterVolumes.IsAccessible(volume.VolumeInfo.AccessibleTopology, info.AccessibleTopology))
        {
            return $"volume {name} is not accessible";
        }

        if (info.MaxVolumesPerNode > 0 && CountOthers(volume, plugin) >= info.MaxVolumesPerNode)
        {
            return $"plugin {plugin} has reached its volume limit";
        }

        return null;
    }

    private int CountOthers(Volume volume, string plugin) =>
        getUsedVolumes()
            .Concat(_own.Values.Select(static o => o.Volume))
            .Where(v => v.Id != volume.Id && v.Spec?.Driver?.Name == plugin)
            .DistinctBy(static v => v.Id)
            .Count();
}
