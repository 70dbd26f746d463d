// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>
/// A service on a network. <c>NAME</c> resolves to its virtual IPs, or to its task addresses if it has none. <c>tasks.NAME</c> always
/// resolves to the task addresses. A service with no tasks is simply a name for its virtual IPs.
/// </summary>
/// <param name="Name">The name. See <see cref="DnsName.Create"/> for valid names.</param>
/// <param name="Tasks">The tasks to advertise. Include only running tasks that are not about to stop.</param>
public sealed record DnsService(string Name, IReadOnlyList<DnsTask> Tasks)
{
    /// <summary>Gets the virtual IPv4 and IPv6 addresses that load-balance connections across the tasks. The default is empty.</summary>
    public IReadOnlyList<IPAddress> VirtualAddresses { get; init; } = [];

    /// <summary>
    /// Gets the service's aliases, which also accept the <c>tasks.</c> prefix. An alias shared by several services resolves to all of them.
    /// The default is empty.
    /// </summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];
}
