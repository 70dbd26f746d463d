// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Identifies which implementation a Raft member runs.</summary>
internal enum RaftPeerKind
{
    /// <summary>Not yet detected. The transport queries the member before sending the first message.</summary>
    Unknown,

    /// <summary>This implementation, which uses long-lived streams and supports short tick intervals.</summary>
    Native,

    /// <summary>SwarmKit, which uses one call per message and a one-second tick interval.</summary>
    SwarmKit,
}
