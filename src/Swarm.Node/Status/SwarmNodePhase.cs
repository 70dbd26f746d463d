// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The lifecycle phase of a <see cref="SwarmNode"/>.</summary>
internal enum SwarmNodePhase
{
    /// <summary>The node has not been started.</summary>
    New,

    /// <summary>The node is loading its identity, waiting for its cluster or joining it.</summary>
    Starting,

    /// <summary>The agent is running, along with the manager on a manager node.</summary>
    Running,

    /// <summary>The node is stopping its tasks and disconnecting.</summary>
    Stopping,

    /// <summary>The node has stopped completely.</summary>
    Stopped,
}
