// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

// Defaults for heartbeats and failure detection.
public static partial class SwarmDefaults
{
    /// <summary>The interval between worker heartbeats.</summary>
    public static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(5);

    /// <summary>The number of missed heartbeats after which a node is considered down.</summary>
    public const int HeartbeatGraceMultiplier = 3;
}
