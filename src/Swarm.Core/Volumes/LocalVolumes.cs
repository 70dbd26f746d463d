// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that determine which tasks keep data on local disk and which of those are pinned to their node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LocalVolumes
{
    /// <summary>The service label (<c>true</c> or <c>false</c>) that overrides the default behavior of <see cref="IsPinned"/>.</summary>
    public static readonly TypedLabel<bool> StayLabel = TypedLabel.Boolean("swarm.data.stay");

    /// <summary>The name of the local volume driver.</summary>
    public const string Driver = "local";

    /// <summary>Gets the writable named volumes that use the <c>local</c> driver. Names may contain templates.</summary>
    public static IReadOnlyList<string> GetSources(TaskSpec? spec)
    {
        if (spec?.Container?.Mounts is not { Count: > 0 } mounts)
        {
            return [];
        }

        return [.. mounts.Where(static m => !m.Readonly && IsLocal(m)).Select(static m => m.Source).Distinct()];
    }

    /// <summary>Gets the named <c>local</c> volumes that a task mounts read-only and that another service could write to.</summary>
    public static IReadOnlyList<string> GetReadSources(TaskSpec? spec)
    {
        if (spec?.Container?.Mounts is not { Count: > 0 } mounts)
        {
            return [];
        }

        IEnumerable<string> read = mounts.Where(static m => m.Readonly && IsLocal(m) && IsShareable(m.Source)).Select(static m => m.Source);
        return [.. read.Except(GetSources(spec))];
    }

    /// <summary>Gets the volumes from <see cref="GetReadSources"/> for which the service's tasks are colocated with the writer.</summary>
    public static IReadOnlyList<string> GetColocatedSources(ServiceSpec service, TaskSpec? task) =>
        MayLoseData(service.Annotations) || service.Global is not null || service.GlobalJob is not null ? [] : GetReadSources(task);

    /// <summary>Gets the volumes that a run or a sandbox follows to their node, or none for any other task.</summary>
    public static IReadOnlyList<string> GetFollowedSources(ClusterTask task) =>
        task.Spec?.Container?.Mounts.Count > 0 && TaskSettings.IsStandalone(task) && !MayLoseData(task.ServiceAnnotations)
            ? [.. GetSources(task.Spec).Concat(GetReadSources(task.Spec)).Where(static source => !HasTemplate(source))]
            : [];

    /// <summary>Checks whether a name resolves to the same volume in every service.</summary>
    public static bool IsShareable(string source) => !source.Contains(".Service.", StringComparison.Ordinal);

    /// <summary>Checks whether a service's labels mark its data as disposable.</summary>
    public static bool MayLoseData(Annotations? service) => StayLabel.Get(service) == false;

    /// <summary>Checks whether a <c>local</c> volume with these driver options is backed by the node's disk.</summary>
    public static bool IsOnDisk(IDictionary<string, string>? options) =>
        options is null
        || !options.TryGetValue("type", out string? type)
        || type is not ("nfs" or "nfs4" or "cifs" or "smb3" or "ceph" or "glusterfs" or "tmpfs");

    /// <summary>Checks whether a task requires, rather than just prefers, the node that holds its volume.</summary>
    /// <remarks>Replicas that share a volume name get a separate volume on each node, so they can't depend on any one copy.</remarks>
    public static bool IsPinned(ServiceSpec service, string source) =>
        StayLabel.Get(service.Annotations) ?? (HasOneReplica(service) || HasTemplate(source));

    /// <summary>Gets the names of the volumes that pin a task to its node.</summary>
    public static IReadOnlyList<string> GetPinningVolumes(ServiceSpec service, ClusterTask task, Node node) =>
        [
            .. from source in GetSources(task.Spec)
            let volume = GetName(source, task, node)
            where IsPinned(service, source) && !EngineVolumes.IsRemote(node, volume)
            select volume,
            .. GetColocatedSources(service, task.Spec)
                .Select(source => GetName(source, task, node))
                .Intersect(DataLocationRecords.GetExpectedVolumes(task)),
        ];

    /// <summary>Gets the names of all local volumes that a task would mount on a node, including read-only ones.</summary>
    public static IEnumerable<string> GetNames(ClusterTask task, Node node) =>
        task.Spec?.Container?.Mounts.Where(IsLocal).Select(mount => GetName(mount.Source, task, node)) ?? [];

    /// <summary>Expands any template in a volume name for the given task and node.</summary>
    public static string GetName(string source, ClusterTask task, Node node)
    {
        try
        {
            return HasTemplate(source) ? new TaskTemplate(task.WithNodeId(node.Id), node.Description).Expand(source) : source;
        }
        catch (FormatException)
        {
            return source; // The node rejects the task with this error.
        }
    }

    /// <summary>Checks whether a volume name contains a template.</summary>
    public static bool HasTemplate(string source) => source.Contains("{{", StringComparison.Ordinal);

    /// <summary>Checks whether a service or batch job has at most one slot.</summary>
    public static bool HasOneReplica(ServiceSpec service) => (service.Replicated?.Replicas ?? service.ReplicatedJob?.TotalCompletions) <= 1;

    internal static void Validate(Annotations? annotations)
    {
        TypedLabel.RequireKnown(annotations, "swarm.data.", StayLabel.Name);
        StayLabel.Validate(annotations?.Labels);
    }

    private static bool IsLocal(Mount mount)
    {
        if (mount.Type != Mount.Types.Type.Volume || mount.Source.Length == 0)
        {
            return false;
        }

        // These placeholders give every task a fresh volume.
        if (mount.Source.Contains(".Task.ID", StringComparison.Ordinal) || mount.Source.Contains(".Task.Name", StringComparison.Ordinal))
        {
            return false;
        }

        return mount.VolumeOptions?.DriverConfig is not { } driver || (driver.Name is "" or Driver && IsOnDisk(driver.Options));
    }
}
