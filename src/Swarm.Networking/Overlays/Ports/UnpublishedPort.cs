// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Internal;

/// <summary>A published port that does not work on this host.</summary>
/// <param name="Protocol">The protocol.</param>
/// <param name="Port">The port.</param>
/// <param name="Reason">
/// What happened, then what to do, without the last full stop. Empty if the host does not have the address of
/// <see cref="PublishedPort.HostAddress"/>.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UnpublishedPort(IpvsProtocol Protocol, ushort Port, string Reason);
