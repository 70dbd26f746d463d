// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>A controller that can connect to its task's TCP ports without publishing them. Calls can overlap.</summary>
public interface ITaskConnectionSource
{
    /// <summary>Connects to a port on the task's loopback interface.</summary>
    /// <param name="port">The port, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <returns>The connection, which the caller disposes.</returns>
    /// <exception cref="SwarmException">
    /// Nothing is listening (FailedPrecondition), or this node has no way to reach the task's ports (Unimplemented).
    /// </exception>
    Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default);
}
