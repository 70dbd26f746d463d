// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>What a <see cref="FaultyProxy"/> does to a request.</summary>
public enum ProxyFault
{
    /// <summary>Closes the connection without forwarding the request. <see cref="FaultyProxy.DeliverLateAsync"/> can do so later.</summary>
    DropRequest,

    /// <summary>Forwards the request, and closes the connection when the engine responds.</summary>
    DropResponse,

    /// <summary>Forwards the request, and then stays silent until the client gives up.</summary>
    Hang,

    /// <summary>
    /// Closes the connection midway: in the request body if it is an upload, otherwise in the response body or the output of an upgraded
    /// connection. A response without a body is cut in its headers.
    /// </summary>
    Cut,

    /// <summary>Stops at the same place as <see cref="Cut"/>, but keeps the connection open until the client gives up.</summary>
    Stall,
}
