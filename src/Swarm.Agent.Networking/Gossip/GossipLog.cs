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
        Message = "this node exchanges the endpoints of its networks with Docker Engines, as {Name} at {Address}"
    )]
    public static partial void Joined(ILogger logger, string name, string address);

    [LoggerMessage(
        EventId = 971,
        EventName = "EnginesPortInUse",
        Level = LogLevel.Warning,
        Message = "cannot open port {Port} to exchange endpoints with Docker Engines: {Reason}. If a Docker Engine on this machine is also a worker "
            + "of the cluster, set DockerGossipOptions.IsEnabled to false. This node tries again every 5 s"
    )]
    public static partial void PortNotOpened(ILogger logger, int port, string reason);

    [LoggerMessage(
        EventId = 972,
        EventName = "EnginesNameReplaced",
        Level = LogLevel.Information,
        Message = "Docker Engines know the name {Name} with another address. This node continues with a new name"
    )]
    public static partial void NameReplaced(ILogger logger, string name);

    [LoggerMessage(
        EventId = 973,
        EventName = "EnginesNameNotSaved",
        Level = LogLevel.Warning,
        Message = "cannot store the name of this node for Docker Engines: {Reason}. After a restart, they remove its endpoints for some seconds"
    )]
    public static partial void NameNotStored(ILogger logger, string reason);
}
