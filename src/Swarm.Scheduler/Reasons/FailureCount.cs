// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The number of nodes that were rejected for one reason.</summary>
public readonly record struct FailureCount
{
    /// <summary>Gets the name of the plugin that rejected the nodes.</summary>
    public required string Plugin { get; init; }

    /// <summary>Gets the reason, for programs. <see cref="PlacementReason.Other"/> for plugins of the application.</summary>
    public PlacementReason Reason { get; init; }

    /// <summary>Gets the number of nodes, at least 1.</summary>
    public int Nodes { get; init; }

    /// <summary>Gets the reason and the number, as a text for people.</summary>
    public required string Text { get; init; }

    /// <summary>Gets the reason of one of these nodes, without their number. Null if no filter has rejected the nodes.</summary>
    public string? NodeText { get; init; }
}
