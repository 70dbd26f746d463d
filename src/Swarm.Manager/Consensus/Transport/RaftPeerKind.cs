// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Grpc;

/// <summary>The software of a member.</summary>
internal enum RaftPeerKind
{
    /// <summary>Not known yet. The transport asks the member before it sends the first message.</summary>
    Unknown,

    /// <summary>This software: messages use long streams, and the tick interval can be short.</summary>
    Native,

    /// <summary>SwarmKit: each message is a separate call, and the tick interval is one second.</summary>
    SwarmKit,
}
