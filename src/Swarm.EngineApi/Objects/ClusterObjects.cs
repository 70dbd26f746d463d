// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.Store;

namespace Swarm.EngineApi.Objects;

/// <summary>Looks up stored objects the way Docker does: by full ID, exact name, or ID prefix.</summary>
internal static class ClusterObjects
{
    /// <summary>Finds an object.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="kind">The object kind as it appears in Docker's error messages, for example <c>service</c>.</param>
    /// <param name="reference">The ID or name sent by the client.</param>
    /// <exception cref="EngineApiException">The reference matches no object or is ambiguous.</exception>
    public static T Find<T>(IStoreReader state, string kind, string reference)
        where T : class, IStoreObject => TryFind<T>(state, kind, reference) ?? throw EngineApiException.NotFound(kind, reference);

    /// <summary>Finds an object, or returns null if no object matches.</summary>
    /// <exception cref="EngineApiException">The reference is ambiguous.</exception>
    public static T? TryFind<T>(IStoreReader state, string kind, string reference)
        where T : class, IStoreObject
    {
        if (state.Get<T>(reference) is { } exact)
        {
            return exact;
        }

        T[] found = [.. FindByName<T>(state, reference)];
        found = found.Length == 0 ? [.. state.ByIdPrefix<T>(reference)] : found;
        return found.Length switch
        {
            0 => null,
            1 => found[0],
            _ => throw EngineApiException.Ambiguous(kind, reference, found.Length),
        };
    }

    /// <summary>Sorts objects by ID, as Docker does in list responses.</summary>
    public static IEnumerable<T> InOrder<T>(IEnumerable<T> objects)
        where T : class, IStoreObject => objects.OrderBy(static o => o.Id, StringComparer.Ordinal);

    /// <summary>Determines whether an object matches the ID, name and label filters.</summary>
    public static bool Matches(Filters filters, string id, string name, Annotations? annotations) =>
        filters.MatchesPrefix("id", id) && filters.MatchesPrefix("name", name) && filters.MatchesLabels("label", annotations?.Labels);

    /// <summary>Determines whether a task spec matches the runtime filter. Without a filter, Docker lists only containers.</summary>
    public static bool MatchesRuntime(Filters filters, TaskSpec? spec)
    {
        string name = RuntimeNames.GetFilterName(spec);
        return filters.Has("runtime") ? filters.Matches("runtime", name) : name is "container" or "";
    }

    // Names are case-insensitive in the store but case-sensitive in Docker.
    private static IEnumerable<T> FindByName<T>(IStoreReader state, string name)
        where T : class, IStoreObject
    {
        if (typeof(T) != typeof(ClusterTask))
        {
            return state
                .ByNamePrefix<T>(name)
                .TakeWhile(o => ObjectNaming.GetName(o).Equals(name, StringComparison.OrdinalIgnoreCase))
                .Where(o => ObjectNaming.GetName(o) == name);
        }

        // Tasks aren't indexed by name, but a task's name ends with its ID.
        return state.Get<T>(name[(name.LastIndexOf('.') + 1)..]) is { } task && ObjectNaming.GetName(task) == name ? [task] : [];
    }
}
