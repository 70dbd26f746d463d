// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>
/// Updates a stack's secrets and configs. Their data is immutable, so changed data creates a new version, which the stack's services then
/// use.
/// </summary>
internal sealed class SecretAndConfigDeployer(SwarmClient client)
{
    // Matches the number of service revisions that managers keep, because a rollback needs the versions its spec used.
    private const int KeptVersions = 10;

    // SwarmKit managers do not set this reason, so the error message is checked too.
    private const string ImmutableReason = "data-fixed";

    /// <summary>Updates a secret.</summary>
    /// <param name="latest">The latest version.</param>
    /// <param name="desired">The desired spec. It is not modified.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>Whether anything changed.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public Task<bool> UpdateAsync(Secret latest, SecretSpec desired, CancellationToken cancellationToken) =>
        UpdateAsync(
            client.Secrets,
            latest,
            desired,
            spec =>
            {
                spec.Data = desired.Data;
                spec.Driver = desired.Driver;
                spec.Templating = desired.Templating;
                SetLabels(spec.Annotations, desired.Annotations, latest);
            },
            cancellationToken
        );

    /// <summary>Updates a config.</summary>
    /// <param name="latest">The latest version.</param>
    /// <param name="desired">The desired spec. It is not modified.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>Whether anything changed.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public Task<bool> UpdateAsync(Config latest, ConfigSpec desired, CancellationToken cancellationToken) =>
        UpdateAsync(
            client.Configs,
            latest,
            desired,
            spec =>
            {
                spec.Data = desired.Data;
                spec.Templating = desired.Templating;
                SetLabels(spec.Annotations, desired.Annotations, latest);
            },
            cancellationToken
        );

    private static async Task<bool> UpdateAsync<T, TSpec, TFilters>(
        DataOperations<T, TSpec, TFilters> data,
        T latest,
        TSpec desired,
        Action<TSpec> change,
        CancellationToken cancellationToken
    )
        where T : class, IStoreObject
        where TSpec : IDeepCloneable<TSpec>
        where TFilters : class, IDeepCloneable<TFilters>, new()
    {
        try
        {
            T updated = await data.UpdateAsync(latest.Id, change, cancellationToken);
            return !Equals(updated.GetAnnotations(), latest.GetAnnotations());
        }
        catch (SwarmException e) when (e.Reason == ImmutableReason || SwarmKitTexts.IsDataImmutable(e.Message))
        {
            await data.CreateVersionAsync(latest.Id, desired, cancellationToken);
            await data.RemoveOldVersionsAsync(DataVersion.Of(latest.GetAnnotations()).Name, KeptVersions, cancellationToken);
            return true;
        }
    }

    private static void SetLabels(Annotations stored, Annotations desired, IStoreObject latest)
    {
        stored.Labels.Clear();
        stored.Labels.Add(desired.Labels);
        DataVersion.Of(latest.GetAnnotations()).ApplyTo(stored);
    }
}
