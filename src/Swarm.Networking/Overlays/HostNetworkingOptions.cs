// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Dns;

namespace Swarm.Networking.Overlays;

/// <summary>Options for <see cref="HostNetworking"/>.</summary>
public sealed class HostNetworkingOptions
{
    /// <summary>
    /// How long a removed task keeps its open connections: 0 to 1 day. Default: 10 s. During this time, the task gets no new connections.
    /// The time starts when the weight of the task becomes 0. So if the weight was 0 for longer than this time, the task is removed
    /// immediately.
    /// </summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How often <see cref="HostNetworking.RunAsync"/> checks whether the kernel still has the desired state: 100 ms to 1 day. Default: 5
    /// s.
    /// </summary>
    public TimeSpan RepairInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long TCP connections without packets continue to work: 1 min to 20 days. Default: 3 hours. Programs that keep idle connections
    /// usually send a packet every 2 hours. On the host, a longer time for connection tracking does not change.
    /// </summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromHours(3);

    /// <summary>The balancer. Default: null, which selects the best available balancer.</summary>
    public BalancerKind? Balancer { get; set; }

    /// <summary>
    /// Options for the DNS servers at 127.0.0.11 in the namespaces of tasks. They know the services and tasks in the networks of their
    /// task. Default: null, which means no DNS servers. Programs in a task use the server if <c>/etc/resolv.conf</c> contains <c>nameserver
    /// 127.0.0.11</c>. If a network has tasks with <see cref="OverlayEndpoint.IsExternal"/>, there is also a server on port 53 of its
    /// <see cref="OverlayNetwork.BalancerAddresses"/>.
    /// </summary>
    public DnsServerOptions? Dns { get; set; }

    /// <summary>The clock. Default: the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of its range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(DrainTime >= TimeSpan.Zero && DrainTime.TotalDays <= 1, nameof(DrainTime), "must be from 0 to 1 day");
        Check(
            RepairInterval.TotalMilliseconds >= 100 && RepairInterval.TotalDays <= 1,
            nameof(RepairInterval),
            "must be from 100 ms to 1 day"
        );
        Check(IdleTimeout.TotalMinutes >= 1 && IdleTimeout.TotalDays <= 20, nameof(IdleTimeout), "must be from 1 min to 20 days");
        Check(Time is not null, nameof(Time), "must be given");
        Dns?.Validate();
    }

    private static void Check(bool isFine, string name, string rule)
    {
        if (!isFine)
        {
            throw new ArgumentException($"{name} {rule}.", name);
        }
    }
}
