// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The number of nodes that were rejected for one reason.</summary>
public readonly record struct FailureCount
{
    /// <summary>Gets the name of the plugin that rejected the nodes.</summary>
    public required string Plugin { get; init; }

    /// <summary>Gets the machine-readable reason, which is <see cref="PlacementReason.Other"/> for custom plugins.</summary>
    public PlacementReason Reason { get; init; }

    /// <summary>Gets the number of nodes, at least 1.</summary>
    public int Nodes { get; init; }

    /// <summary>Gets a human-readable message with the reason and node count.</summary>
    public required string Text { get; init; }

    /// <summary>
    /// Gets the reason as it applies to a single node, without the count, or null if the rejection did not come from a filter.
    /// </summary>
    public string? NodeMessage { get; init; }
}
