// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>A task, container or process with its own name.</summary>
/// <param name="Name">The name. See <see cref="DnsName.Create"/> for valid names.</param>
/// <param name="Addresses">The IPv4 and IPv6 addresses in the network.</param>
public sealed record DnsTask(string Name, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>Additional names of the task. Default: none.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];
}
