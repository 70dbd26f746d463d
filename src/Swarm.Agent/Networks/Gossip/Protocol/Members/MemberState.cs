// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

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
