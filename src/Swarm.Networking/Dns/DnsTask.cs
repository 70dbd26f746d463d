// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>A task, container or process that can be resolved by name.</summary>
/// <param name="Name">The name. See <see cref="DnsName.Create"/> for valid names.</param>
/// <param name="Addresses">The task's IPv4 and IPv6 addresses on the network.</param>
public sealed record DnsTask(string Name, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>Gets the task's aliases. The default is empty.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];
}
