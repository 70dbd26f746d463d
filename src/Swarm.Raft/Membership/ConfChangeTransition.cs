// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Specifies how a <see cref="ConfChangeV2"/> takes effect. The values match <c>raftpb</c>.</summary>
public enum ConfChangeTransition : byte
{
    /// <summary>
    /// Applies a single change directly. Multiple changes use a joint configuration, which the leader leaves automatically.
    /// </summary>
    Auto = 0,

    /// <summary>Always uses a joint configuration, which the leader leaves automatically.</summary>
    JointImplicit = 1,

    /// <summary>Uses a joint configuration, which the application leaves by proposing <see cref="ConfChangeV2.Leave"/>.</summary>
    JointExplicit = 2,
}
