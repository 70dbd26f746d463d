// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Internal;

/// <summary>A port that could not be published on this host.</summary>
/// <param name="Protocol">The protocol.</param>
/// <param name="Port">The port.</param>
/// <param name="Reason">
/// The cause and remedy, without a trailing period, or an empty string if <see cref="PublishedPort.HostAddress"/> is not assigned to this
/// host.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UnpublishedPort(IpvsProtocol Protocol, ushort Port, string Reason);
