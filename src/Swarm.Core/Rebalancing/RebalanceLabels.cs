// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Labels that control rebalancing, which moves running tasks between nodes. Thread-safe.</summary>
/// <remarks>SwarmKit's API has no fields for these settings, but managers preserve labels they do not recognize.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RebalanceLabels
{
    /// <summary>
    /// The service label that controls whether tasks may be moved: <see cref="Never"/> or <see cref="Always"/>. By default, only tasks that
    /// use no node-local files are moved.
    /// </summary>
    public const string Service = "swarm.ext.v1.rebalance";

    /// <summary>Tasks are never moved. Use this value when two tasks in the same slot must not overlap.</summary>
    public const string Never = "never";

    /// <summary>Tasks may be moved even if they use node-local files or volumes.</summary>
    public const string Always = "always";

    /// <summary>The label on a replacement task that holds the ID of the running task it replaces on another node.</summary>
    public const string Replaces = "swarm.ext.v1.replaces";

    /// <summary>The engine label that a node sets to <see cref="Never"/> to opt out of automatic rebalancing.</summary>
    public const string Engine = "swarm.ext.v1.rebalance";

    /// <summary>Gets a service's rebalancing setting.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <returns>The label value, or null if it is not set.</returns>
    public static string? Get(Annotations? annotations) => annotations?.Labels.GetValueOrDefault(Service);

    /// <summary>Gets the ID of the running task that a task replaces.</summary>
    /// <returns>The ID, or an empty string if the task is not a replacement.</returns>
    public static string GetReplaced(ClusterTask task) =>
        task.Annotations is { Labels.Count: > 0 } annotations && annotations.Labels.TryGetValue(Replaces, out string? id) ? id : "";

    /// <summary>Validates a service's rebalancing label.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message lists the allowed values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (Get(annotations) is { } value and not (Never or Always))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"invalid value \"{value}\" for label {Service}: use {Never} or {Always}, or remove the label"
            );
        }
    }
}
