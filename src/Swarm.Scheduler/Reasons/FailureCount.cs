// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The number of nodes that were rejected for one reason.</summary>
/// <param name="Plugin">The name of the plugin that rejected the nodes.</param>
/// <param name="Reason">The reason, for programs. <see cref="PlacementReason.Other"/> for plugins of the application.</param>
/// <param name="Nodes">The number of nodes, at least 1.</param>
/// <param name="Text">The reason and the number, as a text for people.</param>
public readonly record struct FailureCount(string Plugin, PlacementReason Reason, int Nodes, string Text)
{
    /// <summary>Gets the reason of one of these nodes, without their number. Null if no filter has rejected the nodes.</summary>
    public string? NodeText { get; init; }
}
