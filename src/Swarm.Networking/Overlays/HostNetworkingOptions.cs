// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Overlays;

/// <summary>Options for <see cref="HostNetworking"/>.</summary>
public sealed class HostNetworkingOptions
{
    /// <summary>
    /// Gets or sets how long a removed task keeps its open connections while receiving no new ones, from 0 to 1 day. The default is 10 s.
    /// Draining starts when the task's weight reaches 0, so a task that has already drained this long is removed immediately.
    /// </summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how often <see cref="HostNetworking.RunAsync"/> checks the kernel for drift, from 100 ms to 1 day. The default is 5 s.
    /// </summary>
    public TimeSpan RepairInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets the TCP idle timeout, from 1 min to 20 days. The default is 3 hours, longer than the usual 2-hour keepalive interval. A
    /// longer connection tracking timeout on the host is left as is.
    /// </summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromHours(3);

    /// <summary>Gets or sets the load balancer to use. The default is null, which selects the best one available.</summary>
    public BalancerKind? Balancer { get; set; }

    /// <summary>
    /// Gets or sets the options for the embedded DNS servers, or null (the default) to disable them. Each task gets a server at 127.0.0.11
    /// that resolves the services and tasks on its networks; to use it, the task's <c>/etc/resolv.conf</c> must contain <c>nameserver
    /// 127.0.0.11</c>. Networks with <see cref="OverlayEndpoint.IsExternal"/> endpoints also get a server on port 53 of their
    /// <see cref="OverlayNetwork.BalancerAddresses"/>.
    /// </summary>
    public DnsServerOptions? Dns { get; set; }

    /// <summary>Gets or sets what answers for the DNS servers after this process has exited, or null (the default) for nothing.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public DnsStandby? DnsStandby { get; set; }

    /// <summary>Gets or sets the time provider. The default is the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        Check(DrainTime >= TimeSpan.Zero && DrainTime.TotalDays <= 1, nameof(DrainTime), "must be from 0 to 1 day");
        Check(
            RepairInterval.TotalMilliseconds >= 100 && RepairInterval.TotalDays <= 1,
            nameof(RepairInterval),
            "must be from 100 ms to 1 day"
        );
        Check(IdleTimeout.TotalMinutes >= 1 && IdleTimeout.TotalDays <= 20, nameof(IdleTimeout), "must be from 1 min to 20 days");
        Check(Time is not null, nameof(Time), "must be set");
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
