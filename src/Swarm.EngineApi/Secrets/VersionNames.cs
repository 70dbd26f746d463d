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
/// The names of secrets and configs for Docker's clients, which know no <see cref="DataVersion"/>. They find an object by its name, and use its
/// id for services. So the latest version has the name of the first version here. Pure functions.
/// </summary>
internal static class VersionNames
{
    /// <summary>The number of versions that a change keeps, as with <c>swarmctl stack deploy</c>.</summary>
    public const int MaxVersions = 10;

    private const string FirstVersion = ".v1";

    /// <summary>Finds a secret or config by its id, or by a name that <see cref="Get"/> returns.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="kind">The kind as in Docker's error text.</param>
    /// <param name="reference">The id or name from the client.</param>
    /// <exception cref="EngineApiException">No object matches, or several objects do.</exception>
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

    /// <summary>Gets all versions with a name, the latest last.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    public static IReadOnlyList<T> GetVersions<T>(IStoreReader state, string name)
        where T : class, IStoreObject =>
        DataVersion.Sort(state.ByNamePrefix<T>(name).Where(v => DataVersion.Of(GetAnnotations(v)).Name == name));

    /// <summary>Gets the name of a secret or config for Docker's clients.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <returns>For example <c>password</c> for the latest version, and <c>password.v1</c> for the first of several versions.</returns>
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

    /// <summary>Gives the secrets and configs of a service the same names as in their lists.</summary>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="spec">The spec of the service. It changes.</param>
    public static void Show(IStoreReader state, DockerServiceSpec? spec)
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

    /// <summary>Prepares the annotations that a client sends for an existing object.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="data">The object.</param>
    /// <param name="sent">The annotations. If they have the name from <see cref="Get"/>, they receive the real name and the labels of the version.</param>
    public static void Restore<T>(IStoreReader state, T data, Annotations sent)
        where T : class, IStoreObject
    {
        if (sent.Name == Get(state, data))
        {
            DataVersion.Of(GetAnnotations(data)).ApplyTo(sent);
        }
    }

    /// <summary>Gets whether new data of an object becomes a new version, as with <c>swarmctl stack deploy</c>. Docker rejects it.</summary>
    /// <returns>True for the objects of stacks.</returns>
    public static bool CanChange(Annotations? stored, Annotations sent) =>
        stored?.Labels.TryGetValue(ObjectNaming.StackLabel, out string? stack) == true
        && sent.Labels.TryGetValue(ObjectNaming.StackLabel, out string? other)
        && stack == other;

    /// <summary>Gets the stored name and labels of a secret or config.</summary>
    public static Annotations? GetAnnotations(IStoreObject data) =>
        data is Config config ? config.Spec?.Annotations : (data as Secret)?.Spec?.Annotations;
}
