// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The result of a network check. Immutable and thread-safe.</summary>
/// <param name="Problems">The problems found, if any.</param>
/// <param name="Notes">What was not checked, and why. Notes have no trailing period.</param>
public sealed record NetworkReport(IReadOnlyList<NetworkProblem> Problems, IReadOnlyList<string> Notes)
{
    /// <summary>Gets the number of nodes that completed their checks.</summary>
    public int Nodes { get; init; }

    /// <summary>Gets the number of DNS names looked up.</summary>
    public int Names { get; init; }

    /// <summary>Gets the number of task and node addresses probed.</summary>
    public int Addresses { get; init; }

    /// <summary>Gets the number of published ports checked. A port that is open on several nodes counts once.</summary>
    public int Ports { get; init; }
}
