// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Errors that several parts of the dispatcher return. Agents compare the texts, so do not change them.</summary>
internal static class DispatcherErrors
{
    /// <summary>The node has no session. It must register again.</summary>
    public static SwarmException NotRegistered() => new(SwarmErrorCode.NotFound, "node not registered");

    /// <summary>The session or the stream has ended. The node must connect again.</summary>
    public static SwarmException MustDisconnect() => new(SwarmErrorCode.Aborted, "node must disconnect");
}
