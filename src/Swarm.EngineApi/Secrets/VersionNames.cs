// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;
using Swarm.Store;

namespace Swarm.EngineApi.Secrets;

/// <summary>
/// Pure functions that map secret and config names for Docker clients, which are unaware of <see cref="DataVersion"/>. These clients
/// resolve a name to an ID for use in services, so the latest version is exposed under the original name.
/// </summary>
internal static class VersionNames
{
    /// <summary>The number of versions retained after an update, matching <c>swarmctl stack deploy</c>.</summary>
    public const int MaxVersions = 10;

    private const string FirstVersion = ".v1";

    /// <summary>Finds a secret or config by ID, or by a name returned from <see cref="Get"/>.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="state">The cluster state.</param>
    /// <param name="kind">The object kind as it appears in Docker's error messages.</param>
    /// <param name="reference">The ID or name sent by the client.</param>
    /// <exception cref="EngineApiException">The reference matches no object or is ambiguous.</exception>
    public static T Find<T>(IStoreReader state, string kind, string reference)
        where T : class, IStoreObject
    {
        if (state.Get<T>(reference) is null)
        {
            if (GetVersions<T>(state, reference) is [.., var latest])
            {
                return latest;
            }

            bool isFirst = reference.EndsWith(FirstVersion, StringComparison.Ordinal);
            if (
                isFirst
                && GetVersions<T>(state, reference[..^FirstVersion.Length]).FirstOrDefault(v => Get(state, v) == reference) is { } first
            )
            {
                return first;
            }
        }

        return ClusterObjects.Find<T>(state, kind, reference);
    }

    /// <summary>Gets all versions of the named object, oldest first.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    public static IReadOnlyList<T> GetVersions<T>(IStoreReader state, string name)
        where T : class, IStoreObject =>
        DataVersion.Sort(state.ByNamePrefix<T>(name).Where(v => DataVersion.Of(GetAnnotations(v)).Name == name));

    /// <summary>Gets the name that Docker clients see for a secret or config.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <returns>A name such as <c>password</c> for the latest version, or <c>password.v1</c> for the first of several.</returns>
    public static string Get<T>(IStoreReader state, T data)
        where T : class, IStoreObject
    {
        DataVersion version = DataVersion.Of(GetAnnotations(data));
        if (GetVersions<T>(state, version.Name)[^1].Id == data.Id)
        {
            return version.Name;
        }

        return version.Number == 1 ? version.Name + FirstVersion : data.Name;
    }

    /// <summary>Renames a service's secret and config references to match the names in list responses.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="spec">The service spec, which is modified in place.</param>
    public static void ApplyDisplayNames(IStoreReader state, DockerServiceSpec? spec)
    {
        foreach (DockerSecretReference reference in spec?.TaskTemplate?.ContainerSpec?.Secrets ?? [])
        {
            reference.SecretName = state.Get<Secret>(reference.SecretId) is { } secret ? Get(state, secret) : reference.SecretName;
        }

        foreach (DockerConfigReference reference in spec?.TaskTemplate?.ContainerSpec?.Configs ?? [])
        {
            reference.ConfigName = state.Get<Config>(reference.ConfigId) is { } config ? Get(state, config) : reference.ConfigName;
        }
    }

    /// <summary>Restores the version information in the annotations that a client sent for an existing object.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="state">The cluster state.</param>
    /// <param name="data">The object.</param>
    /// <param name="sent">
    /// The annotations. If they use the name from <see cref="Get"/>, the stored name and version labels are applied to them.
    /// </param>
    public static void Restore<T>(IStoreReader state, T data, Annotations sent)
        where T : class, IStoreObject
    {
        if (sent.Name == Get(state, data))
        {
            DataVersion.Of(GetAnnotations(data)).ApplyTo(sent);
        }
    }

    /// <summary>
    /// Determines whether changing an object's data creates a new version, as with <c>swarmctl stack deploy</c>. Docker rejects such
    /// changes.
    /// </summary>
    /// <returns>True if the stored and sent objects belong to the same stack.</returns>
    public static bool CanChange(Annotations? stored, Annotations sent) =>
        stored?.Labels.TryGetValue(ObjectNaming.StackLabel, out string? stack) == true
        && sent.Labels.TryGetValue(ObjectNaming.StackLabel, out string? other)
        && stack == other;

    /// <summary>Gets the stored name and labels of a secret or config.</summary>
    public static Annotations? GetAnnotations(IStoreObject data) =>
        data is Config config ? config.Spec?.Annotations : (data as Secret)?.Spec?.Annotations;
}
