// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// Changes the secrets and configs of a stack. The data of an object never changes, so new data becomes a new version. The services of the
/// stack then use this version.
/// </summary>
/// <param name="client">The client of the cluster.</param>
internal sealed class DataDeployer(SwarmClient client)
{
    // Earlier specs of services, which a rollback restores, use earlier versions. Managers keep as many specs.
    private const int KeptVersions = 10;

    // The reason of this project's managers, and the message of SwarmKit's managers.
    private const string FixedReason = "data-fixed";
    private const string FixedMessage = "only updates to Labels are allowed";

    /// <summary>Changes a secret.</summary>
    /// <param name="latest">The latest version.</param>
    /// <param name="desired">The new spec. It does not change.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>False if nothing has changed.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public async Task<bool> UpdateAsync(Secret latest, SecretSpec desired, CancellationToken cancellationToken)
    {
        DataVersion version = DataVersion.Of(latest.Spec.Annotations);
        try
        {
            Secret updated = await client.Secrets.UpdateAsync(
                latest.Id,
                spec =>
                {
                    (spec.Data, spec.Driver, spec.Templating) = (desired.Data, desired.Driver, desired.Templating);
                    SetLabels(spec.Annotations, desired.Annotations, version);
                },
                cancellationToken);
            return !updated.Spec.Annotations.Equals(latest.Spec.Annotations);
        }
        catch (SwarmException e) when (IsFixed(e))
        {
            await client.Secrets.CreateVersionAsync(latest.Id, desired, cancellationToken);
            await client.Secrets.RemoveOldVersionsAsync(version.Name, KeptVersions, cancellationToken);
            return true;
        }
    }

    /// <summary>Changes a config.</summary>
    /// <param name="latest">The latest version.</param>
    /// <param name="desired">The new spec. It does not change.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>False if nothing has changed.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public async Task<bool> UpdateAsync(Config latest, ConfigSpec desired, CancellationToken cancellationToken)
    {
        DataVersion version = DataVersion.Of(latest.Spec.Annotations);
        try
        {
            Config updated = await client.Configs.UpdateAsync(
                latest.Id,
                spec =>
                {
                    (spec.Data, spec.Templating) = (desired.Data, desired.Templating);
                    SetLabels(spec.Annotations, desired.Annotations, version);
                },
                cancellationToken);
            return !updated.Spec.Annotations.Equals(latest.Spec.Annotations);
        }
        catch (SwarmException e) when (IsFixed(e))
        {
            await client.Configs.CreateVersionAsync(latest.Id, desired, cancellationToken);
            await client.Configs.RemoveOldVersionsAsync(version.Name, KeptVersions, cancellationToken);
            return true;
        }
    }

    private static bool IsFixed(SwarmException e) => e.Reason == FixedReason || e.Message.Contains(FixedMessage, StringComparison.Ordinal);

    private static void SetLabels(Annotations stored, Annotations desired, DataVersion version)
    {
        MapField<string, string> labels = stored.Labels;
        labels.Clear();
        labels.Add(desired.Labels);
        version.ApplyTo(stored);
    }
}
