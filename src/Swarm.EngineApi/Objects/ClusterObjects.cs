// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.Store;

namespace Swarm.EngineApi.Objects;

/// <summary>Finds stored objects as Docker does: by an exact id, by an exact name, or by the first characters of an id.</summary>
internal static class ClusterObjects
{
    /// <summary>Finds an object.</summary>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="kind">The kind as in Docker's error text, for example <c>service</c>.</param>
    /// <param name="reference">The id or name from the client.</param>
    /// <exception cref="EngineApiException">No object matches, or several objects do.</exception>
    public static T Find<T>(IStoreReader state, string kind, string reference)
        where T : class, IStoreObject => TryFind<T>(state, kind, reference) ?? throw EngineApiException.NotFound(kind, reference);

    /// <summary>Finds an object, or returns null if no object matches.</summary>
    /// <exception cref="EngineApiException">Several objects match.</exception>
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

    /// <summary>Gets the objects of a list in Docker's order: by id.</summary>
    public static IEnumerable<T> InOrder<T>(IEnumerable<T> objects)
        where T : class, IStoreObject => objects.OrderBy(static o => o.Id, StringComparer.Ordinal);

    /// <summary>Gets whether an object matches the filters for ids, names and labels.</summary>
    public static bool Matches(Filters filters, string id, string name, Annotations? annotations) =>
        filters.MatchesPrefix("id", id) && filters.MatchesPrefix("name", name) && filters.MatchesLabels("label", annotations?.Labels);

    /// <summary>Gets whether tasks have a runtime that the client requests. By default, Docker lists only containers.</summary>
    public static bool MatchesRuntime(Filters filters, TaskSpec? spec)
    {
        string name = RuntimeNames.GetFilterName(spec);
        return filters.Has("runtime") ? filters.Matches("runtime", name) : name is "container" or "";
    }

    // The store ignores upper and lower case in names. Docker does not.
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

        // Tasks have no index of names, but their names end with their ids.
        return state.Get<T>(name[(name.LastIndexOf('.') + 1)..]) is { } task && ObjectNaming.GetName(task) == name ? [task] : [];
    }
}
