// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Represents leader-only work running on this host. Inject it into a class registered with <c>AddLeaderOnly</c>, or create one directly in
/// unit tests. Thread-safe.
/// </summary>
/// <remarks>
/// To keep a node that resumes from a long pause from overwriting its successor's data, store the highest <see cref="FencingToken"/> in a
/// database row and check it in every transaction. See <c>docs/guides/locks-and-leader-election.md</c> for the SQL.
/// </remarks>
/// <param name="name">The name of the work.</param>
public sealed class LeaderContext(string name, long fencingToken = 1)
{
    /// <summary>Gets the name of the work.</summary>
    public string Name { get; } = name;

    /// <summary>Gets the fencing token, which increases each time the work starts on any host. Tokens are not consecutive.</summary>
    public long FencingToken { get; } = fencingToken;

    /// <summary>
    /// Gets whether this host still owns the work. This checks the clock, so it is accurate right after a process pause, even before the
    /// token is canceled. If true, no other host can take over for a third of the lease duration (2 s by default), unless an operator
    /// intervenes.
    /// </summary>
    /// <remarks>Always true for an instance created by a unit test.</remarks>
    public bool IsHeld => Run?.IsHeld ?? true;

    internal ClaimRun? Run { get; init; }
}
