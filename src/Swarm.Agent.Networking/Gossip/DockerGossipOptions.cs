// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Options for sharing networks with Docker Engines in swarm mode by participating in their gossip protocol.</summary>
internal sealed class DockerGossipOptions
{
    /// <summary>The UDP and TCP port, from 1 to 65,535. The default is 7946, which Docker Engine always uses.</summary>
    public int Port { get; set; } = DockerWorkers.GossipPort;

    /// <summary>
    /// The maximum number of concurrent inbound connections. Excess connections are closed, and peers retry. Must be at least 1. The
    /// default is 32.
    /// </summary>
    public int MaxConnections { get; set; } = 32;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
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
