// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Filters the results of List calls. An object must match at least one value in every filter.</summary>
internal static class ListFilter
{
    public static IEnumerable<Cluster> Clusters(IStoreReader state, ListClustersRequest.Types.Filters f) =>
        ByIdPrefixes<Cluster>(state, f.IdPrefixes).Where(o => HasAnnotations(o.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels));

    public static IEnumerable<Config> Configs(IStoreReader state, ListConfigsRequest.Types.Filters f) =>
        ByIdPrefixes<Config>(state, f.IdPrefixes).Where(o => HasAnnotations(o.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels));

    public static IEnumerable<Secret> Secrets(IStoreReader state, ListSecretsRequest.Types.Filters f) =>
        ByIdPrefixes<Secret>(state, f.IdPrefixes).Where(o => HasAnnotations(o.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels));

    public static IEnumerable<Network> Networks(IStoreReader state, ListNetworksRequest.Types.Filters f) =>
        ByIdPrefixes<Network>(state, f.IdPrefixes).Where(o => HasAnnotations(o.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels));

    public static IEnumerable<Node> Nodes(IStoreReader state, ListNodesRequest.Types.Filters f) =>
        ByIdPrefixes<Node>(state, f.IdPrefixes)
            .Where(n =>
                Is(n.Description?.Hostname ?? "", f.Names)
                && StartsWith(n.Description?.Hostname ?? "", f.NamePrefixes)
                && HasLabels(n.Description?.Engine?.Labels, f.Labels)
                && HasLabels(n.Spec?.Annotations?.Labels, f.NodeLabels)
                && Is(n.Spec?.Membership ?? NodeSpec.Types.Membership.Pending, f.Memberships)
                && Is(n.Role, f.Roles)
            );

    public static IEnumerable<Service> Services(IStoreReader state, ListServicesRequest.Types.Filters f) =>
        ByIdPrefixes<Service>(state, f.IdPrefixes)
            .Where(s =>
                HasAnnotations(s.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels)
                && Is(RuntimeNames.GetFilterName(s.Spec?.Task), f.Runtimes)
            );

    public static IEnumerable<ClusterTask> Tasks(IStoreReader state, ListTasksRequest.Types.Filters f) =>
        TaskCandidates(state, f)
            .Where(t =>
                Is(ObjectNaming.GetName(t), f.Names)
                && StartsWith(ObjectNaming.GetName(t), f.NamePrefixes)
                && StartsWith(t.Id, f.IdPrefixes)
                && HasLabels(t.ServiceAnnotations?.Labels, f.Labels)
                && Is(t.ServiceId, f.ServiceIds)
                && Is(t.NodeId, f.NodeIds)
                && Is(t.DesiredState, f.DesiredStates)
                && Is(RuntimeNames.GetFilterName(t.Spec), f.Runtimes)
                && (!f.UpToDate || IsUpToDate(state, t))
            );

    public static IEnumerable<Volume> Volumes(IStoreReader state, ListVolumesRequest.Types.Filters f) =>
        ByIdPrefixes<Volume>(state, f.IdPrefixes)
            .Where(v =>
                HasAnnotations(v.Spec?.Annotations, f.Names, f.NamePrefixes, f.Labels)
                && Is(v.Spec?.Group ?? "", f.Groups)
                && Is(v.Spec?.Driver?.Name ?? "", f.Drivers)
            );

    public static IEnumerable<Resource> Resources(IStoreReader state, ListResourcesRequest.Types.Filters f) =>
        ResourceCandidates(state, f)
            .Where(r => StartsWith(r.Id, f.IdPrefixes) && HasAnnotations(r.Annotations, f.Names, f.NamePrefixes, f.Labels));

    private static IEnumerable<Resource> ResourceCandidates(IStoreReader state, ListResourcesRequest.Types.Filters f)
    {
        if (f.Names.Count > 0)
        {
            return InOrder(f.Names.Select(state.GetByName<Resource>).OfType<Resource>())
                .Where(r => f.Kind.Length == 0 || r.Kind.Equals(f.Kind, StringComparison.OrdinalIgnoreCase));
        }

        return f.Kind.Length > 0 ? InOrder(state.ResourcesByKind(f.Kind)) : ByIdPrefixes<Resource>(state, f.IdPrefixes);
    }

    // Narrows the tasks using the most selective index. The caller applies the remaining filters.
    private static IEnumerable<ClusterTask> TaskCandidates(IStoreReader state, ListTasksRequest.Types.Filters filters)
    {
        if (filters.ServiceIds.Count > 0)
        {
            return InOrder(filters.ServiceIds.SelectMany(state.TasksByService));
        }

        return filters.NodeIds.Count > 0
            ? InOrder(filters.NodeIds.SelectMany(state.TasksByNode))
            : ByIdPrefixes<ClusterTask>(state, filters.IdPrefixes);
    }

    private static bool IsUpToDate(IStoreReader state, ClusterTask task) =>
        state.Get<Service>(task.ServiceId) is { } service
        && TaskFreshness.IsUpToDate(task, service, task.NodeId.Length > 0 ? state.Get<Node>(task.NodeId) : null);

    // Returns all objects if no prefixes are given.
    private static IEnumerable<T> ByIdPrefixes<T>(IStoreReader state, RepeatedField<string> idPrefixes)
        where T : class, IStoreObject =>
        idPrefixes.Count switch
        {
            0 => state.All<T>(),
            1 => state.ByIdPrefix<T>(idPrefixes[0]),
            _ => InOrder(idPrefixes.SelectMany(state.ByIdPrefix<T>)),
        };

    private static IEnumerable<T> InOrder<T>(IEnumerable<T> objects)
        where T : class, IStoreObject => objects.DistinctBy(static o => o.Id).OrderBy(static o => o.Id, StringComparer.Ordinal);

    // An empty filter allows any value.
    private static bool Is<T>(T value, RepeatedField<T> desired) => desired.Count == 0 || desired.Contains(value);

    private static bool StartsWith(string text, RepeatedField<string> prefixes) =>
        prefixes.Count == 0 || prefixes.Any(p => text.StartsWith(p, StringComparison.Ordinal));

    // An empty requested value matches any value of that label.
    private static bool HasLabels(MapField<string, string>? labels, MapField<string, string> desired) =>
        desired.All(w => labels is not null && labels.TryGetValue(w.Key, out string? value) && (w.Value.Length == 0 || w.Value == value));

    private static bool HasAnnotations(
        Annotations? annotations,
        RepeatedField<string> names,
        RepeatedField<string> prefixes,
        MapField<string, string> labels
    )
    {
        string name = annotations?.Name ?? "";
        return Is(name, names) && StartsWith(name, prefixes) && HasLabels(annotations?.Labels, labels);
    }
}
