// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Defines the cluster setting that lets applications on worker nodes use the control API.</summary>
/// <remarks>
/// The setting is stored as a cluster label, which all managers preserve. If it is not set, only managers and their peers can use the API.
/// </remarks>
internal static class WorkerClients
{
    /// <summary>The cluster label that holds the setting.</summary>
    public const string Label = "swarm.ext.v1.worker-clients";

    /// <summary>Denies access to applications on all workers, including peers.</summary>
    public const string None = "none";

    /// <summary>Grants read-only access to applications on workers.</summary>
    public const string ReadOnly = "read-only";

    /// <summary>Grants read and write access to applications on workers.</summary>
    public const string Full = "full";

    /// <summary>Gets a cluster's worker access setting.</summary>
    /// <param name="cluster">The cluster, or null.</param>
    /// <returns><see cref="None"/>, <see cref="ReadOnly"/> or <see cref="Full"/>, or an empty string if not set.</returns>
    public static string GetWorkerClients(this Cluster? cluster) =>
        cluster?.Spec?.Annotations is { } annotations
        && annotations.Labels.TryGetValue(Label, out string? value)
        && value is None or ReadOnly or Full
            ? value
            : "";
}
