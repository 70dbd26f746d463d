// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Nodes that run only the tasks that ask for them by name, and get nothing that those tasks don't need. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReservedNodes
{
    /// <summary>The node or engine label that holds the reservation's name. The node label takes precedence.</summary>
    public const string Label = "swarm.ext.v1.reserved";

    /// <summary>The header in which a joining node names its reservation, so that it is never a member without one.</summary>
    public const string JoinHeader = "swarm-reserved-for";

    private const int MaxNameLength = 63;

    // Not a node.labels constraint, because those promise that a node cannot satisfy them by itself.
    internal const string Key = "engine.labels." + Label;

    /// <summary>Gets a node's reservation, or an empty string.</summary>
    public static string Of(Node node) =>
        node.Spec?.Annotations?.Labels.GetValueOrDefault(Label) ?? node.Description?.Engine?.Labels.GetValueOrDefault(Label) ?? "";

    /// <summary>
    /// Gets whether a reserved node excludes a task, because the task requests no reservation or the node is a manager. Reservation names
    /// are matched separately, by constraints.
    /// </summary>
    public static bool Excludes(Node node, TaskSpec? task) =>
        Of(node).Length > 0 && task?.Attachment is null && (IsManager(node) || !IsRequestedBy(task));

    /// <summary>Gets whether a task asks for reserved nodes.</summary>
    public static bool IsRequestedBy(TaskSpec? task) => task?.Placement?.Constraints.Any(static c => FromConstraint(c) is not null) == true;

    /// <summary>Describes a reserved node for a task that it excludes, as in "reserved for 'ci'".</summary>
    public static string Describe(Node node)
    {
        string reservation = $"reserved for '{UntrustedText.Truncate(Of(node), MaxNameLength)}'";
        return IsManager(node) ? $"{reservation} but must be demoted first" : reservation;
    }

    /// <summary>
    /// Copies the reservation that a node reports into its node label, which the node cannot change. An existing label is kept.
    /// </summary>
    public static Node Pin(Node node)
    {
        if (node.Spec?.Annotations?.Labels.GetValueOrDefault(Label) is not null || Of(node) is not { Length: > 0 } name)
        {
            return node;
        }

        NodeSpec spec = node.Spec?.Clone() ?? new NodeSpec();
        spec.Annotations ??= new Annotations();
        spec.Annotations.Labels[Label] = UntrustedText.Truncate(name, MaxNameLength);
        return node.WithSpec(spec);
    }

    /// <summary>Gets the reservation that a constraint asks for, or null for any other constraint.</summary>
    public static string? FromConstraint(string constraint) =>
        constraint.Contains(Key, StringComparison.Ordinal)
        && PlacementConstraint.TryParse(constraint, out PlacementConstraint? parsed, out _)
        && parsed is { Key: Key, IsEqual: true }
            ? parsed.Value
            : null;

    /// <summary>Checks that a name has 1 to 63 letters, digits, hyphens or underscores.</summary>
    public static bool IsName(string? name) =>
        !string.IsNullOrEmpty(name)
        && name.Length <= MaxNameLength
        && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static bool IsManager(Node node) => node.Role == NodeRole.Manager || node.Spec?.DesiredRole == NodeRole.Manager;
}
