// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

// How often nodes report, and when they count as down.
public static partial class SwarmDefaults
{
    /// <summary>The time between two heartbeats of a worker.</summary>
    public static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(5);

    /// <summary>The number of missed heartbeats after which a node counts as down.</summary>
    public const int HeartbeatGraceMultiplier = 3;
}
