// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Tracks cluster volumes and the tasks using them, and selects volumes for new tasks. This type is not thread-safe.</summary>
internal sealed class VolumeSet
{
    private readonly Dictionary<string, Volume> _volumes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _byName = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, SortedSet<string>> _byGroup = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<VolumeUser>> _users = new(StringComparer.Ordinal);
    private bool _hasFreedVolumes;

    public void AddOrUpdate(Volume volume)
    {
        Remove(volume.Id);
        _volumes.Add(volume.Id, volume);
        _byName[NameOf(volume)] = volume.Id;
        if (volume.Spec?.Group is { Length: > 0 } group)
        {
            if (!_byGroup.TryGetValue(group, out SortedSet<string>? members))
            {
                members = new SortedSet<string>(StringComparer.Ordinal);
                _byGroup.Add(group, members);
            }

            members.Add(volume.Id);
        }
    }

    /// <summary>Removes a volume. Tasks using it are still tracked until they stop.</summary>
    public void Remove(string id)
    {
        if (!_volumes.Remove(id, out Volume? volume))
        {
            return;
        }

        if (_byName.GetValueOrDefault(NameOf(volume)) == id)
        {
            _byName.Remove(NameOf(volume));
        }

        if (
            volume.Spec?.Group is { Length: > 0 } group
            && _byGroup.TryGetValue(group, out SortedSet<string>? members)
            && members.Remove(id)
            && members.Count == 0
        )
        {
            _byGroup.Remove(group);
        }
    }

    /// <summary>Reserves (sign 1) or releases (sign -1) a task's volumes.</summary>
    public void AdjustReservations(ClusterTask task, int sign)
    {
        IReadOnlyList<VolumeAttachment> volumes = task.GetVolumes();
        if (volumes.Count == 0)
        {
            return;
        }

        IReadOnlyList<Mount> requests = ClusterVolumes.GetRequests(task.Spec);
        foreach (VolumeAttachment volume in volumes)
        {
            if (sign > 0)
            {
                bool isReader = requests.Any(r => r.Target == volume.Target && r.Readonly);
                if (!_users.TryGetValue(volume.Id, out List<VolumeUser>? users))
                {
                    users = [];
                    _users.Add(volume.Id, users);
                }

                users.Add(new VolumeUser(task.Id, task.NodeId, isReader));
            }
            else if (_users.TryGetValue(volume.Id, out List<VolumeUser>? users))
            {
                users.RemoveAll(u => u.TaskId == task.Id);
                _hasFreedVolumes = true;
                if (users.Count == 0)
                {
                    _users.Remove(volume.Id);
                }
            }
        }
    }

    /// <summary>Returns whether a task has released a volume since the last call.</summary>
    public bool TakeFreedVolumes()
    {
        bool freed = _hasFreedVolumes;
        _hasFreedVolumes = false;
        return freed;
    }

    /// <summary>Selects a volume for each of a task's requests.</summary>
    /// <param name="node">The candidate node.</param>
    /// <param name="reason">Why a request could not be satisfied, or null on success.</param>
    /// <returns>The volumes in request order, or an empty list if any request could not be satisfied.</returns>
    /// <remarks>
    /// Requests for a specific volume are resolved first, then writers, so that a more flexible request does not take the only volume that
    /// another can use.
    /// </remarks>
    public IReadOnlyList<VolumeAttachment> Select(Mount[] requests, Node node, out string? reason)
    {
        reason = null;
        if (requests.Length == 0)
        {
            return [];
        }

        var selection = new VolumeSelection(node, id => _users.GetValueOrDefault(id) ?? [], () => VolumesOn(node.Id));
        var selected = new VolumeAttachment[requests.Length];
        foreach (int i in Enumerable.Range(0, requests.Length).OrderBy(i => IsGroup(requests[i])).ThenBy(i => requests[i].Readonly))
        {
            Mount request = requests[i];
            if (Select(request, selection, out reason) is not { } volume)
            {
                return [];
            }

            selection.Add(volume, request.Readonly);
            string source = request.Target.Length == 0 && !IsGroup(request) ? NameOf(volume) : request.Source;
            selected[i] = new VolumeAttachment
            {
                Id = volume.Id,
                Source = source,
                Target = request.Target,
            };
        }

        return selected;
    }

    private Volume? Select(Mount request, VolumeSelection selection, out string? reason)
    {
        if (!IsGroup(request))
        {
            string id = _volumes.ContainsKey(request.Source) ? request.Source : _byName.GetValueOrDefault(request.Source, "");
            reason = _volumes.TryGetValue(id, out Volume? named)
                ? selection.FindProblem(named, request.Readonly, isShared: true)
                : $"volume {request.Source} does not exist";
            return reason is null ? named : null;
        }

        // Spread the tasks over the volumes of the group. Volumes that the task already uses come last.
        string group = request.Source[ClusterVolumes.GroupPrefix.Length..];
        Volume? best = (_byGroup.GetValueOrDefault(group) ?? [])
            .Select(id => _volumes[id])
            .Where(v => selection.FindProblem(v, request.Readonly, isShared: false) is null)
            .OrderBy(selection.Contains)
            .ThenBy(v => _users.GetValueOrDefault(v.Id)?.Count ?? 0)
            .FirstOrDefault();
        if (best is not null)
        {
            reason = null;
        }
        else if (_byGroup.ContainsKey(group))
        {
            reason = $"no free volume in group {group}";
        }
        else
        {
            reason = $"group {group} has no volumes";
        }

        return best;
    }

    private IEnumerable<Volume> VolumesOn(string nodeId) =>
        _users.Where(u => u.Value.Exists(user => user.NodeId == nodeId)).Select(u => _volumes.GetValueOrDefault(u.Key)).OfType<Volume>();

    private static bool IsGroup(Mount request) => request.Source.StartsWith(ClusterVolumes.GroupPrefix, StringComparison.Ordinal);

    private static string NameOf(Volume volume) => volume.Spec?.Annotations?.Name ?? "";
}

/// <summary>A task that holds a volume, from assignment until it has stopped.</summary>
internal readonly record struct VolumeUser(string TaskId, string NodeId, bool IsReader);
