// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A cluster networking problem. Immutable and thread-safe.</summary>
/// <param name="Description">A one-sentence description, without a trailing period.</param>
/// <param name="Owner">Who can solve the problem, for example <c>the administrator of node-2</c>.</param>
/// <param name="Advice">A one-sentence suggested fix, without a trailing period.</param>
public sealed record NetworkProblem(string Description, string Owner, string Advice)
{
    /// <summary>
    /// Gets the ID of a disconnected task for <see cref="NetworkDoctor.RepairAsync"/> to replace, or null if the problem requires manual
    /// action.
    /// </summary>
    internal string? TaskToReplace { get; init; }
}
