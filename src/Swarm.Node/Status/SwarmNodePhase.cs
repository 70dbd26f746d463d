// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The phase of a <see cref="SwarmNode"/>.</summary>
public enum SwarmNodePhase
{
    /// <summary>The node was not started yet.</summary>
    New,

    /// <summary>The node is starting: it reads its identity, waits for its cluster and joins it.</summary>
    Starting,

    /// <summary>The agent is running, and also the manager part if the node is a manager.</summary>
    Running,

    /// <summary>The node is stopping: it stops its tasks and disconnects.</summary>
    Stopping,

    /// <summary>The node has stopped completely.</summary>
    Stopped,
}
