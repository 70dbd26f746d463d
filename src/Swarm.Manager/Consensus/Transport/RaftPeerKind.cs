// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>Identifies which implementation a Raft member runs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum RaftPeerKind
{
    /// <summary>Not yet detected. The transport queries the member before sending the first message.</summary>
    Unknown,

    /// <summary>This implementation, which uses long-lived streams and supports short tick intervals.</summary>
    Native,

    /// <summary>SwarmKit, which uses one call per message and a one-second tick interval.</summary>
    SwarmKit,
}
