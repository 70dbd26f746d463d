// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The result of a check of all networks. Immutable and thread-safe.</summary>
/// <param name="Problems">The problems. Empty if everything works.</param>
/// <param name="Notes">What was not checked, and why. Each text is one sentence without a full stop.</param>
public sealed record NetworkReport(IReadOnlyList<NetworkProblem> Problems, IReadOnlyList<string> Notes)
{
    /// <summary>The number of nodes that checked their networks.</summary>
    public int Nodes { get; init; }

    /// <summary>The number of names that these nodes looked up.</summary>
    public int Names { get; init; }

    /// <summary>The number of addresses of tasks and nodes to which these nodes sent packets.</summary>
    public int Addresses { get; init; }

    /// <summary>The number of published ports that were checked. A port that is open on several nodes counts once.</summary>
    public int Ports { get; init; }
}
