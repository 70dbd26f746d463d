// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.Overlays;

/// <summary>A port of the host that leads to a service. The tasks of the service can run on any host.</summary>
/// <param name="Protocol">TCP, UDP or SCTP.</param>
/// <param name="Port">The port on all addresses of the host, or on <see cref="HostAddress"/>.</param>
/// <param name="Service">The name of the service.</param>
/// <param name="TargetPort">The port of the tasks.</param>
public sealed record PublishedPort(IpvsProtocol Protocol, ushort Port, string Service, ushort TargetPort)
{
    /// <summary>
    /// Whether only tasks on this host get connections. These tasks see the client's address, and must send their replies through this
    /// network: set <see cref="OverlayEndpoint.IsDefaultRoute"/>. Default: false, which means that tasks on all hosts get connections and
    /// see the balancer's address.
    /// </summary>
    public bool IsLocal { get; init; }

    /// <summary>
    /// The address of the host on which the port is published. Default: null, which means all addresses. If the host does not have this
    /// address, the port is not published until the host gets it.
    /// </summary>
    public IPAddress? HostAddress { get; init; }

    /// <summary>Whether tasks always see the balancer's address, also with <see cref="IsLocal"/> or <see cref="OverlayNetwork.KeptAddresses"/>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsTranslated { get; init; }
}
