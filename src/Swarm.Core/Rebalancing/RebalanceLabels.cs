// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The labels for moves of running tasks to other nodes. Thread-safe.</summary>
/// <remarks>SwarmKit's API has no fields for them. Managers that do not know the labels keep them.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RebalanceLabels
{
    /// <summary>
    /// The label of a service that decides whether its tasks may move: <see cref="Never"/> or <see cref="Always"/>. Without the label, they
    /// move only if they use no files of their nodes.
    /// </summary>
    public const string Service = "swarm.ext.v1.rebalance";

    /// <summary>The tasks never move. Use it if two tasks of a slot must not run at the same time.</summary>
    public const string Never = "never";

    /// <summary>The tasks can move, also if they use files or volumes of their nodes.</summary>
    public const string Always = "always";

    /// <summary>The label of a task that replaces a running task on another node. Its value is the id of the other task.</summary>
    public const string Replaces = "swarm.ext.v1.replaces";

    /// <summary>The engine label of a node whose work does not move by itself. Its value is <see cref="Never"/>.</summary>
    public const string Engine = "swarm.ext.v1.rebalance";

    /// <summary>Gets the value of the label of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <returns>The value. Null if the service does not have the label.</returns>
    public static string? Get(Annotations? annotations) => LabelValues.Find(annotations, Service);

    /// <summary>Gets the id of the running task that a task replaces.</summary>
    /// <returns>The id. Empty for an ordinary task.</returns>
    public static string GetReplaced(ClusterTask task) =>
        task.Annotations is { Labels.Count: > 0 } annotations && annotations.Labels.TryGetValue(Replaces, out string? id) ? id : "";

    /// <summary>Validates the label of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (Get(annotations) is { } value and not (Never or Always))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the label {Service} is \"{value}\": use {Never} or {Always}, or remove the label"
            );
        }
    }
}
