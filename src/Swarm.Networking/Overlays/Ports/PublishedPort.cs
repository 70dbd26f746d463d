// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.Overlays;

/// <summary>A host port that forwards to a service, whose tasks can run on any host.</summary>
/// <param name="Protocol">TCP, UDP or SCTP.</param>
/// <param name="Port">The port to publish on all host addresses, or only on <see cref="HostAddress"/> if set.</param>
/// <param name="Service">The name of the service.</param>
/// <param name="TargetPort">The port that the tasks listen on.</param>
public sealed record PublishedPort(IpvsProtocol Protocol, ushort Port, string Service, ushort TargetPort)
{
    /// <summary>
    /// Gets whether connections go only to tasks on this host. These tasks see the client's address and must reply through this network, so
    /// set <see cref="OverlayEndpoint.IsDefaultRoute"/>. By default, connections go to tasks on any host, which see the load balancer's
    /// address.
    /// </summary>
    public bool IsLocal { get; init; }

    /// <summary>
    /// Gets the host address to publish on, or null (the default) for all addresses. Publishing is deferred until the address is assigned
    /// to the host.
    /// </summary>
    public IPAddress? HostAddress { get; init; }

    /// <summary>
    /// Gets whether tasks always see the load balancer's address, even with <see cref="IsLocal"/> or
    /// <see cref="OverlayNetwork.ClientAddressPreservation"/>.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsTranslated { get; init; }
}
