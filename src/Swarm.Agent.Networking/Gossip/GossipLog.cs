// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>Log messages for Docker gossip. Event IDs and names are stable.</summary>
internal static partial class GossipLog
{
    [LoggerMessage(
        EventId = 970,
        EventName = "EnginesJoined",
        Level = LogLevel.Information,
        Message = "this node is exchanging network endpoints with Docker Engines as {Name} at {Address}"
    )]
    public static partial void Joined(ILogger logger, string name, string address);

    [LoggerMessage(
        EventId = 971,
        EventName = "EnginesPortInUse",
        Level = LogLevel.Warning,
        Message = "cannot open port {Port} to exchange endpoints with Docker Engines: {Reason}. If a Docker Engine on this machine is "
            + "also a worker in the cluster, set NodeNetworksOptions.HasDockerGossip to false. Retrying every 5 s"
    )]
    public static partial void PortNotOpened(ILogger logger, int port, string reason);

    [LoggerMessage(
        EventId = 972,
        EventName = "EnginesNameReplaced",
        Level = LogLevel.Information,
        Message = "the gossip name {Name} is registered with another address. This node will continue under a new name"
    )]
    public static partial void NameReplaced(ILogger logger, string name);

    [LoggerMessage(
        EventId = 973,
        EventName = "EnginesNameNotSaved",
        Level = LogLevel.Warning,
        Message = "failed to save this node's gossip name: {Reason}. After a restart, Docker Engines will drop its endpoints for "
            + "a few seconds"
    )]
    public static partial void NameNotStored(ILogger logger, string reason);
}
