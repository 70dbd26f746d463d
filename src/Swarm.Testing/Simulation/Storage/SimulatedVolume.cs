// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>A volume of a <see cref="SimulatedStorage"/>, with the nodes in each state.</summary>
internal sealed class SimulatedVolume
{
    /// <summary>The nodes to which the volume is attached.</summary>
    public SortedSet<string> Attached { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes that have prepared the volume.</summary>
    public SortedSet<string> Staged { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes on which the volume is available at a path.</summary>
    public SortedSet<string> Published { get; } = new(StringComparer.Ordinal);
}
