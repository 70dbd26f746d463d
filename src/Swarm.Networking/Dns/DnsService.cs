// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>
/// A service in one network. <c>NAME</c> resolves to its virtual addresses. Without virtual addresses, it resolves to the addresses of all
/// tasks. <c>tasks.NAME</c> always resolves to the addresses of all tasks. A service with virtual addresses but without tasks is just a
/// name for these addresses.
/// </summary>
/// <param name="Name">The name. See <see cref="DnsName.Create"/> for valid names.</param>
/// <param name="Tasks">The tasks that clients can find. Include only tasks that run and will not stop soon.</param>
public sealed record DnsService(string Name, IReadOnlyList<DnsTask> Tasks)
{
    /// <summary>IPv4 and IPv6 addresses that balance connections over the tasks. Default: none.</summary>
    public IReadOnlyList<IPAddress> VirtualAddresses { get; init; } = [];

    /// <summary>
    /// Additional names of the service, which also work after <c>tasks.</c>. Default: none. If several services have the same alias, it
    /// resolves to all of them.
    /// </summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];
}
