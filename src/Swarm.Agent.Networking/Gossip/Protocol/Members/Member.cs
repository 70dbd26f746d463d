// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>Tracks a peer's gossiped state and local probe results. Not thread-safe.</summary>
internal sealed class Member(MemberAnnouncement record)
{
    /// <summary>Gets or sets the member's state as reported through gossip.</summary>
    public MemberAnnouncement Record { get; set; } = record;

    public string Name => Record.Name;

    public MemberState State => Record.State;

    /// <summary>The number of failed probes since the last response.</summary>
    public int FailedProbes { get; set; }

    /// <summary>The time of the first failed probe since the last response.</summary>
    public DateTimeOffset FailingSince { get; set; }

    /// <summary>Whether the member may have failed and should be probed soon.</summary>
    public bool NeedsProbe { get; set; }

    /// <summary>The time at which the member was marked unreachable, or null while it is reachable.</summary>
    public DateTimeOffset? LostAt { get; set; }

    /// <summary>Whether the member's entries are visible. This depends only on local probes and on whether it has left.</summary>
    public bool IsReachable => LostAt is null && State != MemberState.Left;
}

/// <summary>A member's state as reported through gossip. The numeric values are part of the wire protocol.</summary>
internal enum MemberState
{
    Alive = 0,

    /// <summary>A peer failed to reach the member.</summary>
    Suspect = 1,

    /// <summary>A peer declared the member dead. It can refute this with a higher incarnation.</summary>
    Dead = 2,

    /// <summary>The member announced that it is leaving.</summary>
    Left = 3,
}
