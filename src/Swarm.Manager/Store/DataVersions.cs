// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Resolves the secret and config versions that services follow.</summary>
internal static class DataVersions
{
    private static readonly ResourceType[] Types = [ResourceType.Secret, ResourceType.Config];

    /// <summary>Gets the key shared by all versions of a secret or config.</summary>
    public static string GetKey(ResourceType type, string name) => (type == ResourceType.Config ? "config/" : "secret/") + name;

    /// <summary>Gets the key of a secret or config.</summary>
    public static string GetKey(IStoreObject data) =>
        GetKey(data is Config ? ResourceType.Config : ResourceType.Secret, DataVersion.Of(GetAnnotations(data)).Name);

    /// <summary>Gets the keys of the secrets and configs whose latest version a service follows.</summary>
    public static IReadOnlyList<string> GetFollowed(Service? service)
    {
        if (service?.Spec?.Annotations is not { Labels.Count: > 0 } annotations)
        {
            return [];
        }

        return [.. Types.SelectMany(type => DataVersion.GetFollowed(annotations, type).Select(name => GetKey(type, name)))];
    }

    /// <summary>Finds the latest version of a secret or config.</summary>
    /// <returns>The latest version, as ordered by <see cref="DataVersion.Sort"/>.</returns>
    public static IStoreObject FindLatest(IStoreReader state, IStoreObject data) =>
        data is Config ? FindLatest<Config>(state, data) : FindLatest<Secret>(state, data);

    /// <summary>Gets the secrets and configs that a task references, skipping any that don't exist.</summary>
    public static IEnumerable<IStoreObject> GetUsed(IStoreReader state, TaskSpec? task) =>
        GetReferences(task).Select(r => Find(state, r.Type, r.Id)).OfType<IStoreObject>();

    /// <summary>Determines whether every secret and config that a task references exists.</summary>
    public static bool AllExist(IStoreReader state, TaskSpec? task) =>
        GetReferences(task).All(r => !Types.Contains(r.Type) || Find(state, r.Type, r.Id) is not null);

    /// <summary>Finds a secret or config by ID.</summary>
    public static IStoreObject? Find(IStoreReader state, ResourceType type, string id) =>
        type switch
        {
            ResourceType.Secret => state.Get<Secret>(id),
            ResourceType.Config => state.Get<Config>(id),
            _ => null,
        };

    /// <summary>
    /// Gets the newest versions selected for a service as of a spec change. A version counts as selected once the service has used it,
    /// which keeps the managers from reapplying it after a rollback.
    /// </summary>
    /// <param name="before">The service with its old spec.</param>
    /// <param name="after">The service with its new spec.</param>
    /// <returns>The version IDs, by key.</returns>
    public static IEnumerable<KeyValuePair<string, string>> GetSelected(IStoreReader state, Service before, Service after)
    {
        IReadOnlyList<string> followed = GetFollowed(after);
        if (followed.Count == 0)
        {
            return [];
        }

        var selected = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        IReadOnlyDictionary<string, string> earlier = RevisionHistory.GetSelectedVersions(state, after.Id);
        foreach (string key in followed.Intersect(GetFollowed(before), StringComparer.OrdinalIgnoreCase))
        {
            if (earlier.TryGetValue(key, out string? id))
            {
                selected[key] = id;
            }
        }

        foreach (IStoreObject used in GetUsed(state, after.Spec?.Task))
        {
            if (followed.Contains(GetKey(used), StringComparer.OrdinalIgnoreCase) && FindLatest(state, used).Id == used.Id)
            {
                selected[GetKey(used)] = used.Id;
            }
        }

        return selected;
    }

    private static T FindLatest<T>(IStoreReader state, IStoreObject data)
        where T : class, IStoreObject
    {
        string name = DataVersion.Of(GetAnnotations(data)).Name;
        IEnumerable<T> found = state.ByNamePrefix<T>(DataVersion.GetNamePrefix(name));
        if (state.GetByName<T>(name) is { } first)
        {
            found = found.Append(first);
        }

        IReadOnlyList<T> versions = DataVersion.Sort(
            found.Where(o => string.Equals(DataVersion.Of(GetAnnotations(o)).Name, name, StringComparison.OrdinalIgnoreCase))
        );
        return versions.Count > 0 ? versions[^1] : (T)data;
    }

    private static IEnumerable<(ResourceType Type, string Id)> GetReferences(TaskSpec? task) =>
        (task?.Container?.Secrets ?? [])
            .Select(static s => (ResourceType.Secret, s.SecretId))
            .Concat((task?.Container?.Configs ?? []).Select(static c => (ResourceType.Config, c.ConfigId)))
            .Concat((task?.ResourceReferences ?? []).Select(static r => (r.ResourceType, r.ResourceId)));

    private static Annotations? GetAnnotations(IStoreObject data) =>
        data is Config config ? config.Spec?.Annotations : (data as Secret)?.Spec?.Annotations;
}
