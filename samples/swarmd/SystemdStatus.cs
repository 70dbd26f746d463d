// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Options;
using Swarm.Hosting;

namespace Swarmd;

/// <summary>
/// Reports node health in <c>systemctl status swarmd</c>. systemd otherwise shows any running node as active, even if it cannot reach a
/// manager.
/// </summary>
/// <param name="systemd">Receives status updates.</param>
/// <param name="lifetime">Signals application shutdown.</param>
/// <param name="host">Provides the shutdown timeout.</param>
internal sealed class SystemdStatus(SwarmNode node, ISystemdNotifier systemd, IHostApplicationLifetime lifetime, IOptions<HostOptions> host)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // By default, systemd kills the process after 90 s, even if the gateway is still draining requests.
        var extension = new ServiceState($"EXTEND_TIMEOUT_USEC={(ulong)host.Value.ShutdownTimeout.TotalMicroseconds}");
        lifetime.ApplicationStopping.Register(() => systemd.Notify(extension));
        string last = "";
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            HealthCheckResult health = node.CheckHealth();
            string text = $"{node.Status.State}: {health.Description}".ReplaceLineEndings(" ");
            if (text != last)
            {
                last = text;
                systemd.Notify(new ServiceState("STATUS=" + text));
            }
        }
    }
}
