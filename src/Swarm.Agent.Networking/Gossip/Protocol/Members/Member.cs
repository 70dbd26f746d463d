// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>Another member, with the opinion of the group and this member's own experience. Not thread-safe.</summary>
internal sealed class Member(MemberAnnouncement record)
{
    /// <summary>Gets or sets what the group says about the member.</summary>
    public MemberAnnouncement Record { get; set; } = record;

    public string Name => Record.Name;

    public MemberState State => Record.State;

    /// <summary>The number of failed probes since the last response.</summary>
    public int FailedProbes { get; set; }

    /// <summary>The time of the first failed probe since the last response.</summary>
    public DateTimeOffset FailingSince { get; set; }

    /// <summary>Whether the member must be probed soon, because somebody doubts that it works.</summary>
    public bool IsDoubted { get; set; }

    /// <summary>The time at which this member stopped to count on the other one. Null while it is reachable.</summary>
    public DateTimeOffset? LostAt { get; set; }

    /// <summary>Whether the entries of the member are visible. This depends only on our own probes, and on whether it has left.</summary>
    public bool IsReachable => LostAt is null && State != MemberState.Left;
}

/// <summary>The state of a member in the opinion of the group. The numbers are part of the protocol.</summary>
internal enum MemberState
{
    Alive = 0,

    /// <summary>Another member did not reach it.</summary>
    Suspect = 1,

    /// <summary>Another member declared it dead. It can disagree with a higher incarnation.</summary>
    Dead = 2,

    /// <summary>It said that it leaves.</summary>
    Left = 3,
}
