// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    /// <summary>Gets whether the storage plugin has created a volume, so that tasks can use it.</summary>
    public static bool IsCreated(this Volume volume)
    {
        ArgumentNullException.ThrowIfNull(volume);
        return volume.VolumeInfo is { VolumeId.Length: > 0 };
    }

    /// <summary>Describes why a volume could not be created or deleted. Returns an empty string if no problem is known.</summary>
    public static string GetProblem(this Volume volume)
    {
        ArgumentNullException.ThrowIfNull(volume);
        return volume.Spec?.Annotations?.Labels.TryGetValue(ClusterVolumes.ProblemLabel, out string? problem) == true ? problem : "";
    }

    /// <summary>Gets a volume's labels, excluding the one in which managers record its problem.</summary>
    public static IEnumerable<KeyValuePair<string, string>> GetUserLabels(this Volume volume) =>
        volume.Spec?.Annotations?.Labels.Where(static l => l.Key != ClusterVolumes.ProblemLabel) ?? [];

    /// <summary>Gets whether a task spec refers to a cluster volume by ID, name or group, ignoring case.</summary>
    public static bool IsRequestedBy(this Volume volume, TaskSpec? spec)
    {
        ArgumentNullException.ThrowIfNull(volume);
        string? group = volume.Spec?.Group is { Length: > 0 } name ? ClusterVolumes.GroupPrefix + name : null;
        string?[] sources = [volume.Id, volume.Spec?.Annotations?.Name ?? "", group];
        return ClusterVolumes.GetRequests(spec).Any(request => sources.Contains(request.Source, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>
    /// Gets the names of a task's writable local volumes, with templates expanded as they would be on <paramref name="node"/>.
    /// </summary>
    public static IEnumerable<string> GetLocalVolumeNames(this ClusterTask task, Node node) =>
        LocalVolumes.GetSources(task.Spec).Select(source => LocalVolumes.GetName(source, task, node));
}
