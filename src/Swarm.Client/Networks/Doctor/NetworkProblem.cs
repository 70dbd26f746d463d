// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A problem of the networks in a cluster. Immutable and thread-safe.</summary>
/// <param name="Description">What does not work, in one sentence without a full stop.</param>
/// <param name="Owner">Who can solve the problem, for example <c>the administrator of node-2</c>.</param>
/// <param name="Advice">What this person can do, in one sentence without a full stop.</param>
public sealed record NetworkProblem(string Description, string Owner, string Advice)
{
    /// <summary>
    /// The id of a task that has lost its connection to its networks. <see cref="NetworkDoctor.RepairAsync"/> replaces this task. Default:
    /// null, which means that only a person can solve the problem.
    /// </summary>
    internal string? TaskToReplace { get; init; }
}
