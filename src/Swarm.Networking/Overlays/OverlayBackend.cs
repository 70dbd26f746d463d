// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>A service task running on any host.</summary>
/// <param name="Name">The task name, which is also its DNS name.</param>
/// <param name="Addresses">The task's addresses on the network.</param>
public sealed record OverlayBackend(string Name, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>
    /// Gets the relative load-balancing weight, from 0 to 65,535. The default is 1. Use 0 to drain a task before it stops: existing
    /// connections continue, but it receives no new ones.
    /// </summary>
    public int Weight { get; init; } = 1;
}
