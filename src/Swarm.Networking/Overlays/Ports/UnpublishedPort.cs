// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.Overlays;

/// <summary>A published port that does not work on this host.</summary>
/// <param name="Protocol">The protocol.</param>
/// <param name="Port">The port.</param>
/// <param name="Reason">
/// What happened, then what to do, without the last full stop. Empty if the host does not have the address of
/// <see cref="PublishedPort.HostAddress"/>.
/// </param>
public sealed record UnpublishedPort(IpvsProtocol Protocol, ushort Port, string Reason);
