// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Options for networks that span this node and Docker Engines in swarm mode. The node then takes part in the gossip protocol of the engines.
/// </summary>
public sealed class DockerGossipOptions
{
    /// <summary>
    /// Whether the node takes part. All nodes of this project that run tasks in the same networks as Docker Engines need it. Default: false.
    /// Then the scheduler keeps the tasks of a network on one kind of worker.
    /// </summary>
    public bool IsEnabled { get; set; }

    /// <summary>The port for UDP and TCP. Docker Engines always use 7946. Range: 1 to 65,535. Default: 7946.</summary>
    public int Port { get; set; } = DockerWorkers.GossipPort;

    /// <summary>
    /// The maximum number of connections from other members at the same time. More are closed, and the others try again. Minimum: 1. Default:
    /// 32.
    /// </summary>
    public int MaxConnections { get; set; } = 32;

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        if (Port is < 1 or > ushort.MaxValue)
        {
            throw new ArgumentException($"{nameof(DockerGossipOptions)}.{nameof(Port)} must be from 1 to 65535, but it is {Port}.");
        }

        if (MaxConnections < 1)
        {
            throw new ArgumentException(
                $"{nameof(DockerGossipOptions)}.{nameof(MaxConnections)} must be at least 1, but it is {MaxConnections}."
            );
        }
    }
}
