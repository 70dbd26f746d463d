// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The leader-only work that this host runs. A class that was added with <c>AddLeaderOnly</c> can request it in its constructor, and a unit test
/// can create it. Thread-safe.
/// </summary>
/// <remarks>
/// Store the highest <see cref="FencingToken"/> in one row of your database, and check it in each transaction. Then a node that was paused for a long
/// time cannot overwrite the data of its successor. The page <c>docs/guides/leader-only.md</c> shows the SQL.
/// </remarks>
/// <param name="name">The name of the work.</param>
public sealed class LeaderContext(string name, long fencingToken = 1)
{
    /// <summary>Gets the name of the work.</summary>
    public string Name { get; } = name;

    /// <summary>Gets the fencing token. Each later start of the work has a higher token, on any host. The tokens have gaps.</summary>
    public long FencingToken { get; } = fencingToken;

    /// <summary>
    /// Gets whether this host still has the work. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Always true for an object that a unit test has created.</remarks>
    public bool IsHeld => Run?.IsHeld ?? true;

    internal ClaimRun? Run { get; init; }
}
