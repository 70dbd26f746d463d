// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Agent.Containers;

namespace Swarm.Networking.Agent.Docker;

/// <summary>The work that a request of the engine needs. The plugin executes it and sends the response.</summary>
internal abstract record DriverStep
{
    /// <summary>Sends the response immediately.</summary>
    internal sealed record Respond(PluginResponse Response) : DriverStep;

    /// <summary>Creates the link of an endpoint, and then sends the response.</summary>
    internal sealed record Connect(ContainerEndpoint Endpoint, PluginResponse Response) : DriverStep;

    /// <summary>Removes the links of containers that no longer exist, and then sends the response.</summary>
    internal sealed record Replace(IReadOnlyList<string> EndpointIds, PluginResponse Response) : DriverStep;

    /// <summary>Removes the link of an endpoint, and then sends an empty response.</summary>
    internal sealed record Disconnect(string EndpointId) : DriverStep;

    /// <summary>Requests an address for a user's container from the managers, and then sends the address.</summary>
    /// <param name="NetworkId">The id of the network object.</param>
    /// <param name="Pool">The range that must contain the address.</param>
    /// <param name="Requested">The address that the user requested. Null for any address.</param>
    internal sealed record Attach(string NetworkId, IPNetwork Pool, IPAddress? Requested) : DriverStep;

    /// <summary>Returns the addresses of a user's container to the managers in the background, and sends an empty response.</summary>
    /// <param name="TaskId">The id of the task that holds the addresses.</param>
    internal sealed record Detach(string TaskId) : DriverStep;
}
