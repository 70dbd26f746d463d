// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Everything in which the kinds of work differ on a host. <c>ClaimRules</c> of the manager has the other side. Immutable.</summary>
internal sealed class RunRules
{
    private static readonly RunRules Queue = new() { IsJob = true };
    private static readonly RunRules Keyed = new() { HasManyKeys = true };
    private static readonly RunRules LeaderOnly = new() { ReportsReturn = true, IsLogged = true };
    private static readonly RunRules Lock = new() { IsHeldByCaller = true };

    /// <summary>
    /// Gets whether a run ends by itself, and is lost if it is interrupted. So it gets a grace period at a stop, and the long lease after a
    /// while. The leader must know whether its process has died or stopped.
    /// </summary>
    public bool IsJob { get; private init; }

    /// <summary>Gets whether a host can have thousands of lasting runs. So they start at a pace, and move in portions.</summary>
    public bool HasManyKeys { get; private init; }

    /// <summary>Gets whether the leader learns that the code has returned. It then does not move the claim, which would run it again.</summary>
    public bool ReportsReturn { get; private init; }

    /// <summary>Gets whether runs are so few that the log has each start and stop.</summary>
    public bool IsLogged { get; private init; }

    /// <summary>
    /// Gets whether the application asks for the claim and ends it, instead of giving us code to run. Such claims work during the start and
    /// the stop of the host, and nothing waits for their end.
    /// </summary>
    public bool IsHeldByCaller { get; private init; }

    public static RunRules Of(WorkKind kind) =>
        kind switch
        {
            WorkKind.Job => Queue,
            WorkKind.Keyed => Keyed,
            WorkKind.LeaderOnly => LeaderOnly,
            _ => Lock,
        };
}
