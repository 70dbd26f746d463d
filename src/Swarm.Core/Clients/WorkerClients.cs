// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Core;

/// <summary>Defines the cluster setting that allows programs on workers to use the control API.</summary>
/// <remarks>The setting is a label of the cluster, because all managers keep these labels. Without it, only managers and their peers can use the API.</remarks>
public static class WorkerClients
{
    /// <summary>The label of the cluster.</summary>
    public const string Label = "swarm.ext.v1.worker-clients";

    /// <summary>The value that allows programs on workers nothing, also on those with peers.</summary>
    public const string None = "none";

    /// <summary>The value that allows programs on workers to read.</summary>
    public const string ReadOnly = "read-only";

    /// <summary>The value that allows programs on workers to read and to change the cluster.</summary>
    public const string Full = "full";

    /// <summary>Gets the setting of a cluster.</summary>
    /// <param name="cluster">The cluster, or null.</param>
    /// <returns><see cref="None"/>, <see cref="ReadOnly"/> or <see cref="Full"/>. Empty if the cluster has no such setting.</returns>
    public static string GetWorkerClients(this Cluster? cluster) =>
        cluster?.Spec?.Annotations is { } annotations
        && annotations.Labels.TryGetValue(Label, out string? value)
        && value is None or ReadOnly or Full
            ? value
            : "";
}
