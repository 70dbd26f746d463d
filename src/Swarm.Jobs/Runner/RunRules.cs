// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Defines how each kind of work behaves on a host. <c>ClaimRules</c> is the manager-side counterpart. Immutable.</summary>
internal sealed class RunRules
{
    private static readonly RunRules Queue = new() { IsJob = true };
    private static readonly RunRules Keyed = new() { HasManyKeys = true };
    private static readonly RunRules LeaderOnly = new() { ReportsReturn = true, IsLogged = true };
    private static readonly RunRules Lock = new() { IsHeldByCaller = true };

    /// <summary>
    /// Gets whether the work runs to completion and loses its progress if interrupted. Such work gets a shutdown grace period and, after a
    /// while, the long lease. The leader needs to know whether its process crashed or shut down.
    /// </summary>
    public bool IsJob { get; private init; }

    /// <summary>
    /// Gets whether a host can have thousands of long-lived runs, which are started at a limited rate and moved in batches.
    /// </summary>
    public bool HasManyKeys { get; private init; }

    /// <summary>Gets whether the leader is told when the code returns, so that it doesn't rerun the work by moving the claim.</summary>
    public bool ReportsReturn { get; private init; }

    /// <summary>Gets whether there are few enough runs to log every start and stop.</summary>
    public bool IsLogged { get; private init; }

    /// <summary>
    /// Gets whether the application acquires and releases the claim itself instead of supplying code to run. Such claims are available
    /// during host startup and shutdown, and draining doesn't wait for them.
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
