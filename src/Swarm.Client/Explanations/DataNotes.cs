// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>Explains where a service's local volumes are and what could separate its tasks from their data. Has no side effects.</summary>
internal static class DataNotes
{
    /// <summary>Describes each volume's location and whether its tasks are pinned there.</summary>
    public static string[] Describe(ServiceSpec spec, IEnumerable<DataLocation> locations, IReadOnlyList<Node> nodes) =>
        [
            .. from location in locations
            where LocalVolumes.GetSources(spec.Task).Contains(location.Source) && IsNeeded(location, spec)
            let isDeleted = nodes.Any(n => n.Id == location.NodeId && DataLocationRecords.IsDeleted(location, n))
            group location by (location.Source, IsDeleted: isDeleted) into volume
            let place = volume.Key.IsDeleted ? "no longer exists on" : "is on"
            let rule = LocalVolumes.IsPinned(spec, volume.Key.Source)
                ? "Tasks run only on the node that holds their data"
                : "A task prefers its node, but starts elsewhere without its data if necessary"
            select $"the volume {volume.Key.Source} {place} {ListNodes(volume)}. {rule}{DescribeCopies(spec, volume, nodes)}",
        ];

    /// <summary>Warns about running tasks that write to anonymous volumes, with one message per service.</summary>
    public static IEnumerable<string> FindAnonymous(IEnumerable<ClusterTask> tasks) =>
        from task in tasks
        where task.ObservedState() is TaskState.Starting or TaskState.Running
        from path in EngineVolumes.GetAnonymous(task)
        group path by task.ServiceAnnotations?.Name into paths
        select $"{paths.Key} has written {NameText.List([.. paths.Distinct()])} to an anonymous volume. Later tasks will not get these "
            + "files, although the node keeps them, except in a crash loop. For data, mount a named volume at this path. For a cache, set "
            + $"the label {LocalVolumes.StayLabel.Name}=false";

    /// <summary>Determines whether a spec change stops any tasks.</summary>
    public static bool StopsTasks(ServiceSpec stored, ServiceSpec spec) =>
        !Equals(stored.Task, spec.Task) || spec.Replicated?.Replicas < stored.Replicated?.Replicas;

    /// <summary>Gets advice for a task that is waiting for the node that holds its data.</summary>
    public static string Advise(ClusterTask task)
    {
        if (LocalVolumes.GetSources(task.Spec).Count == 0)
        {
            return "This task reads a volume, so it runs on the node where another service writes it. Make that node and its volume "
                + $"available. To start it elsewhere, with different files or none, set the label {LocalVolumes.StayLabel.Name}=false";
        }

        string first =
            PendingReason.GetSubject(task) == PendingReason.DeletedVolume
                ? "If the engine's disk is missing, mount it"
                : "Make this node available again: start it, rejoin it, or run \"swarmctl node activate\" "
                    + "(in C#: Nodes.UpdateAsync) if it is drained or paused. While it is up, \"swarmctl volume move\" "
                    + "(in C#: Volumes.MoveAsync) takes the data to another node";
        string restore = LocalVolumes.GetSources(task.Spec) is [string only] && !LocalVolumes.HasTemplate(only) ? only : "VOLUME";
        return $"{first}. If the data is lost, find a snapshot with \"swarmctl snapshot ls\", and run \"swarmctl volume restore {restore} "
            + "SNAPSHOT\" (in C#: Volumes.RestoreAsync), or restore a backup with --merge. Without either, \"swarmctl service forget-data "
            + $"{task.ServiceAnnotations?.Name ?? "SERVICE"}\" (in C#: Services.ForgetDataAsync) starts it with an empty volume. Add "
            + "--use-copy if another node has a volume with the same name";
    }

    /// <summary>Finds the risks that a new spec poses to a service's data.</summary>
    public static IEnumerable<string> FindRisks(
        ServiceSpec spec,
        ServiceSpec? stored,
        IReadOnlyList<DataLocation> locations,
        IReadOnlyList<Node> nodes
    )
    {
        string name = spec.Annotations.Name;
        IReadOnlyList<string> sources = LocalVolumes.GetSources(spec.Task);
        foreach (IGrouping<string, DataLocation> volume in locations.Where(l => IsNeeded(l, stored ?? spec)).GroupBy(static l => l.Source))
        {
            string data = Describe(volume);
            bool wasUsed = LocalVolumes.GetSources(stored?.Task).Contains(volume.Key);
            string[] places = GetMountPaths(spec, volume.Key);
            if (wasUsed && sources.Contains(volume.Key) && GetMountPaths(stored!, volume.Key).Except(places).FirstOrDefault() is { } former)
            {
                yield return $"{name} will have {data} at {NameText.List(places)} instead of {former}. It will not find its files at the "
                    + "old path";
            }

            if (!sources.Contains(volume.Key))
            {
                if (wasUsed)
                {
                    yield return $"{name} will no longer write to {data}. The data stays there and will not be copied";
                }
            }
            else if (!LocalVolumes.IsPinned(spec, volume.Key))
            {
                if (wasUsed && LocalVolumes.IsPinned(stored!, volume.Key))
                {
                    yield return $"{name} will no longer be pinned to {data}: a task on another node will get an empty volume. The label "
                        + $"{LocalVolumes.StayLabel.Name}=true keeps each task on its node";
                }
            }
            else if (volume.FirstOrDefault(l => !nodes.Any(n => CanUse(spec, l, n))) is { } away)
            {
                bool isDeleted = nodes.Any(n => n.Id == away.NodeId && DataLocationRecords.IsDeleted(away, n));
                yield return $"{name} is pinned to the volume {away.Volume} on {UntrustedText.Sanitize(away.Hostname)}, but "
                    + (isDeleted ? "it was deleted. See" : "a new task cannot start there. Check this node and the constraints, or see")
                    + $" \"swarmctl service why {name}\" (in C#: Services.ExplainAsync)";
            }
        }

        IEnumerable<string> unknown = LocalVolumes.HasOneReplica(spec) ? sources.Except(locations.Select(static l => l.Source)) : [];
        foreach (string source in unknown.Where(s => LocalVolumes.IsPinned(spec, s)))
        {
            string[] copies =
            [
                .. nodes.Where(n => EngineVolumes.Has(n, source) == true).Select(NameText.Of).Distinct().Order(StringComparer.Ordinal),
            ];
            if (copies.Length > 1)
            {
                yield return $"{name} could use the volume {source} on any of these nodes: {NameText.List(copies)}. Their data may differ. "
                    + "Select the node with a constraint, or delete the old copies";
            }
        }

        if (SharesVolume(spec) && (stored is null || !SharesVolume(stored)))
        {
            yield return $"replicas of {name} on the same node will write to the same volume. Add {{{{.Task.Slot}}}} to the volume name, "
                + "or allow only one replica per node";
        }

        if (OverlapsOnVolume(spec) && (stored is null || !OverlapsOnVolume(stored)))
        {
            yield return $"{name} uses start-first order for updates or rollbacks, so two tasks will write to {NameText.List(sources)} at "
                + "the same time. A database needs stop-first";
        }
    }

    /// <summary>Warns about other services that write to the same volumes.</summary>
    public static IEnumerable<string> FindOtherWriters(ServiceSpec spec, string[] sources, IEnumerable<Service> services) =>
        from other in services
        where other.Spec.Annotations.Name != spec.Annotations.Name && other.Spec.Replicated?.Replicas != 0
        from source in LocalVolumes.GetSources(other.Spec.Task).Intersect(sources)
        where LocalVolumes.IsShareable(source)
        select $"{spec.Annotations.Name} and {other.Spec.Annotations.Name} will both write to the volume {source}. Two databases would "
            + "corrupt it: remove the old one first";

    /// <summary>
    /// Warns about volumes that a new service abandons: those of an earlier service with the same name, and those of services it replaces.
    /// </summary>
    public static IEnumerable<string> FindAbandoned(
        ServiceSpec spec,
        IReadOnlyCollection<string> removed,
        IReadOnlyList<DataLocation> all,
        IReadOnlyList<Service> remaining
    )
    {
        string name = spec.Annotations.Name;
        string[] empty = [.. LocalVolumes.GetSources(spec.Task).Except(all.Select(static l => l.Source))];
        string[] used = [.. remaining.Select(static s => s.Spec).Append(spec).SelectMany(static s => LocalVolumes.GetSources(s.Task))];
        return from location in all
            where empty.Length > 0 && (location.Service == name || removed.Contains(location.Service)) && !used.Contains(location.Source)
            group location by (location.Service, location.Source) into volume
            select $"{name} will write to {NameText.List(empty)} instead of {Describe(volume)}, which holds the data of "
                + $"{volume.Key.Service}. The data stays there and will not be copied";
    }

    /// <summary>Warns about new read-only mounts of volumes that no node has and no service writes.</summary>
    public static IEnumerable<string> FindMissingRead(
        ServiceSpec spec,
        string[] sources,
        IEnumerable<ServiceSpec> others,
        IReadOnlyList<Node> nodes
    ) =>
        from source in sources
        where !LocalVolumes.HasTemplate(source) && nodes.All(n => EngineVolumes.Has(n, source) == false)
        where !others.Any(other => LocalVolumes.GetSources(other.Task).Contains(source))
        select $"{spec.Annotations.Name} reads the volume {source}, which no node has and no service writes yet, so it will get an empty "
            + "volume. Stack volumes are prefixed with the stack name: see \"swarmctl volume ls\" (in C#: Volumes.ListLocalAsync)";

    /// <summary>Explains the placement of tasks that read another service's volume.</summary>
    public static IEnumerable<string> DescribeRead(ServiceSpec spec, IEnumerable<DataLocation> locations) =>
        from location in locations
        where LocalVolumes.GetReadSources(spec.Task).Contains(location.Source)
        group location by (location.Source, location.Service) into volume
        select $"it reads the volume {volume.Key.Source}, which {volume.Key.Service} has written on {ListNodes(volume)}. A task on another "
            + "node will see different files or none";

    private static string Describe(IEnumerable<DataLocation> volume) =>
        $"the volume {NameText.List([.. volume.Select(static l => l.Volume).Distinct().Order(StringComparer.Ordinal)])} on {ListNodes(volume)}";

    private static string[] GetMountPaths(ServiceSpec spec, string source) =>
        [
            .. from mount in spec.Task.Container?.Mounts ?? []
            where mount.Source == source
            let subpath = mount.VolumeOptions?.Subpath ?? ""
            select mount.Target.TrimEnd('/') + (subpath.Length > 0 ? $" (subpath {subpath})" : ""),
        ];

    private static string DescribeCopies(ServiceSpec spec, IEnumerable<DataLocation> locations, IEnumerable<Node> nodes)
    {
        string[] others =
        [
            .. from node in nodes
            where !locations.Any(l => l.NodeId == node.Id || DataLocationRecords.HasRejoinedAs(l, node))
            where locations.Any(l => LocalVolumes.IsPinned(spec, l.Source) && EngineVolumes.Has(node, l.Volume) == true)
            orderby NameText.Of(node)
            select NameText.Of(node),
        ];
        return others.Length == 0 ? "" : $". An unused volume with the same name exists on {NameText.List(others)}";
    }

    // A service scaled to zero may need any of its locations again.
    private static bool IsNeeded(DataLocation location, ServiceSpec spec) =>
        spec.Replicated is not { Replicas: > 0 and var replicas }
        || location.Slot <= replicas
        || !LocalVolumes.IsPinned(spec, location.Source);

    private static bool SharesVolume(ServiceSpec spec) =>
        spec.Replicated?.Replicas > 1
        && spec.Task.Placement?.MaxReplicas != 1
        && LocalVolumes.GetSources(spec.Task).Any(source => LocalVolumes.IsPinned(spec, source) && !LocalVolumes.HasTemplate(source));

    private static bool OverlapsOnVolume(ServiceSpec spec) =>
        (
            spec.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
            || spec.Rollback?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
        ) && LocalVolumes.GetSources(spec.Task).Any(source => LocalVolumes.IsPinned(spec, source));

    private static bool CanUse(ServiceSpec spec, DataLocation location, Node node)
    {
        if (node.Id != location.NodeId && !DataLocationRecords.HasRejoinedAs(location, node))
        {
            return false;
        }

        return !node.MustBeEmpty()
            && !DataLocationRecords.IsDeleted(location, node)
            && !ReservedNodes.Excludes(node, spec.Task)
            && (spec.Task.Placement?.Constraints ?? []).All(c =>
                ConstraintExpression.TryParse(c, out ConstraintExpression? parsed, out _) && parsed.Matches(node)
            );
    }

    private static string ListNodes(IEnumerable<DataLocation> locations) =>
        NameText.List([.. locations.Select(static l => UntrustedText.Sanitize(l.Hostname)).Distinct().Order(StringComparer.Ordinal)]);
}
