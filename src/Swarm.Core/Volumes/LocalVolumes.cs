// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Decides which tasks have data on the disk of their node, and which of them must stay there. Pure functions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LocalVolumes
{
    /// <summary>The label of a service that replaces the rule of <see cref="MustStay"/>: <c>true</c> or <c>false</c>.</summary>
    public const string StayLabel = "swarm.data.stay";

    /// <summary>The name of the driver.</summary>
    public const string Driver = "local";

    /// <summary>Gets the writable, named volumes of the driver <c>local</c>. The names can contain templates.</summary>
    public static IReadOnlyList<string> GetSources(TaskSpec? spec)
    {
        if (spec?.Container?.Mounts is not { Count: > 0 } mounts)
        {
            return [];
        }

        return [.. mounts.Where(static m => !m.Readonly && IsLocal(m)).Select(static m => m.Source).Distinct()];
    }

    /// <summary>Gets the named volumes of the driver <c>local</c> that a task only reads, and that another service can write.</summary>
    public static IReadOnlyList<string> GetReadSources(TaskSpec? spec)
    {
        if (spec?.Container?.Mounts is not { Count: > 0 } mounts)
        {
            return [];
        }

        IEnumerable<string> read = mounts.Where(static m => m.Readonly && IsLocal(m) && IsShareable(m.Source)).Select(static m => m.Source);
        return [.. read.Except(GetSources(spec))];
    }

    /// <summary>Gets the volumes of <see cref="GetReadSources"/> whose writer the tasks of a service follow.</summary>
    public static IReadOnlyList<string> GetFollowed(ServiceSpec service, TaskSpec? task) =>
        MayLoseData(service.Annotations) || service.Global is not null || service.GlobalJob is not null ? [] : GetReadSources(task);

    /// <summary>Gets whether a name means the same volume in each service.</summary>
    public static bool IsShareable(string source) => !source.Contains(".Service.", StringComparison.Ordinal);

    /// <summary>Gets whether the labels of a service say that its files are only a cache.</summary>
    public static bool MayLoseData(Annotations? service) => LabelValues.Find(service, StayLabel) == "false";

    /// <summary>Gets whether a volume of the driver <c>local</c> with these options keeps its data on the disk of its node.</summary>
    public static bool IsOnDisk(IDictionary<string, string>? options) =>
        options is null
        || !options.TryGetValue("type", out string? type)
        || type is not ("nfs" or "nfs4" or "cifs" or "smb3" or "ceph" or "glusterfs" or "tmpfs");

    /// <summary>Gets whether a task can run only on the node that has a volume. Otherwise, this node is only preferred.</summary>
    /// <remarks>Replicas that use one name on several nodes cannot depend on one content.</remarks>
    public static bool MustStay(ServiceSpec service, string source) =>
        LabelValues.Find(service.Annotations, StayLabel) switch
        {
            "true" => true,
            "false" => false,
            _ => HasOneReplica(service) || HasTemplate(source),
        };

    /// <summary>Gets the names of the volumes because of which a task cannot leave its node.</summary>
    public static IReadOnlyList<string> GetBinding(ServiceSpec service, ClusterTask task, Node node) =>
        [
            .. from source in GetSources(task.Spec)
            let volume = GetName(source, task, node)
            where MustStay(service, source) && !EngineVolumes.IsRemote(node, volume)
            select volume,
            .. GetFollowed(service, task.Spec)
                .Select(source => GetName(source, task, node))
                .Intersect(DataLocationRecords.GetExpectedVolumes(task)),
        ];

    /// <summary>Gets the name that a volume of a task has on a node.</summary>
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

    /// <summary>Gets whether the name of a volume contains a template.</summary>
    public static bool HasTemplate(string source) => source.Contains("{{", StringComparison.Ordinal);

    /// <summary>Gets whether a service or a batch job has at most one slot.</summary>
    public static bool HasOneReplica(ServiceSpec service) => (service.Replicated?.Replicas ?? service.ReplicatedJob?.TotalCompletions) <= 1;

    internal static void Validate(Annotations? annotations)
    {
        LabelValues.RequireKnown(annotations, "swarm.data.", StayLabel);
        string? value = LabelValues.Find(annotations, StayLabel);
        LabelValues.Require(value is null or "true" or "false", $"the label {StayLabel} is \"{value}\": use true or false");
    }

    private static bool IsLocal(Mount mount)
    {
        if (mount.Type != Mount.Types.Type.Volume || mount.Source.Length == 0)
        {
            return false;
        }

        // With these fields in its name, each task gets a new volume.
        if (mount.Source.Contains(".Task.ID", StringComparison.Ordinal) || mount.Source.Contains(".Task.Name", StringComparison.Ordinal))
        {
            return false;
        }

        return mount.VolumeOptions?.DriverConfig is not { } driver || (driver.Name is "" or Driver && IsOnDisk(driver.Options));
    }
}
