// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>The software of a member.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum RaftPeerKind
{
    /// <summary>Not known yet. The transport asks the member before it sends the first message.</summary>
    Unknown,

    /// <summary>This software: messages use long streams, and the tick interval can be short.</summary>
    Native,

    /// <summary>SwarmKit: each message is a separate call, and the tick interval is one second.</summary>
    SwarmKit,
}
