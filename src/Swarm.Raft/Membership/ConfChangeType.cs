// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The type of membership change. The values match <c>raftpb</c>.</summary>
public enum ConfChangeType : byte
{
    /// <summary>Adds a voter, or promotes a learner.</summary>
    AddNode = 0,

    /// <summary>Removes the member. Its id must never be used again.</summary>
    RemoveNode = 1,

    /// <summary>Carries application data, such as a new address, without changing the configuration.</summary>
    UpdateNode = 2,

    /// <summary>Adds a learner, or demotes a voter. A learner receives the log but cannot vote (thesis §4.2.1).</summary>
    AddLearnerNode = 3,
}
