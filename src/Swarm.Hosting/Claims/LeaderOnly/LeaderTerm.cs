// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// The term in which this node runs leader-only work. Work that was added with <c>AddLeaderOnly</c> can request it in its constructor.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Store the highest <see cref="FencingToken"/> in one row of your database, and check it in each transaction. Then a node that was paused for a long
/// time cannot overwrite the data of its successor. The page <c>docs/guides/leader-only.md</c> shows the SQL.
/// </remarks>
/// <param name="Name">The name of the work.</param>
/// <param name="FencingToken">
/// The fencing token. Each new term has a higher token, on any node. The tokens have gaps, because they contain the time.
/// </param>
public sealed record LeaderTerm(string Name, long FencingToken)
{
    /// <summary>
    /// Gets whether this term still lasts. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Always true for an object that a unit test has created.</remarks>
    public bool IsHeld => Run?.IsHeld ?? true;

    internal ClaimRun? Run { get; init; }
}
