// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>The <see cref="ManagerFeature.ResourceKinds"/> of all features. Only the managers write these resources.</summary>
internal static class ReservedKinds
{
    private static readonly string[] Kinds = [.. SwarmManager.DefaultFeatures.SelectMany(static feature => feature.ResourceKinds)];

    private static readonly string[] Private = [.. SwarmManager.DefaultFeatures.SelectMany(static feature => feature.PrivateKinds)];

    private static readonly Dictionary<string, ManagerFeature> InBackups = SwarmManager
        .DefaultFeatures.SelectMany(static feature => feature.BackupKinds, static (feature, kind) => (kind, feature))
        .ToDictionary(StringComparer.Ordinal);

    /// <summary>Gets the form in which a backup contains an extension or a resource. Null if the backup omits it.</summary>
    public static IStoreObject? ToBackup(IStoreObject o) =>
        o switch
        {
            _ when !Contains(o) => o,
            Resource resource => InBackups.GetValueOrDefault(resource.Kind)?.ToBackup(resource),
            _ => InBackups.ContainsKey(o.Name) ? o : null,
        };

    /// <summary>Gets a resource as a client sees it that may only read.</summary>
    public static Resource WithoutPrivateData(Resource resource) => Private.Contains(resource.Kind) ? resource.WithPayload(null) : resource;

    /// <summary>Gets the feature of a resource that backups contain. Null for the resources of users.</summary>
    public static ManagerFeature? FindFeature(Resource resource) => InBackups.GetValueOrDefault(resource.Kind);

    /// <summary>Checks whether only the managers write the resources of a kind.</summary>
    /// <param name="kind">The kind. Upper and lower case do not matter.</param>
    public static bool Contains(string kind) => Kinds.Contains(kind, StringComparer.OrdinalIgnoreCase);

    /// <summary>Checks whether an object belongs to a reserved kind.</summary>
    /// <returns>True for the extension that defines the kind, and for its resources.</returns>
    public static bool Contains(IStoreObject o) =>
        o switch
        {
            Resource resource => Contains(resource.Kind),
            Extension => Contains(o.Name),
            _ => false,
        };
}
