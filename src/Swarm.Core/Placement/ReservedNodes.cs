// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Nodes that run only the tasks that ask for them by name. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReservedNodes
{
    /// <summary>The node or engine label that holds the reservation's name. The node label takes precedence.</summary>
    public const string Label = "swarm.ext.v1.reserved";

    // Not a node.labels constraint, because those promise that a node cannot satisfy them by itself.
    internal const string Key = "engine.labels." + Label;

    /// <summary>Gets a node's reservation, or an empty string.</summary>
    public static string Of(Node node) =>
        LabelValues.Find(node.Spec?.Annotations, Label) ?? node.Description?.Engine?.Labels.GetValueOrDefault(Label) ?? "";

    /// <summary>
    /// Gets whether a reserved node excludes a task because it requests no reservation. Reservation names are matched separately, by
    /// constraints.
    /// </summary>
    public static bool Excludes(Node node, TaskSpec? task) =>
        Of(node).Length > 0
        && task?.Attachment is null
        && task?.Placement?.Constraints.Any(static c => FromConstraint(c) is not null) != true;

    /// <summary>Gets the reservation that a constraint asks for, or null for any other constraint.</summary>
    public static string? FromConstraint(string constraint) =>
        constraint.Contains(Key, StringComparison.Ordinal)
        && PlacementConstraint.TryParse(constraint, out PlacementConstraint? parsed, out _)
        && parsed is { Key: Key, IsEqual: true }
            ? parsed.Value
            : null;

    /// <summary>Checks that a name has 1 to 63 letters, digits, hyphens or underscores.</summary>
    public static bool IsName(string? name) =>
        name is { Length: > 0 and <= 63 } && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
}
