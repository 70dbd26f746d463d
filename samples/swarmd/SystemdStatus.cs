// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Options;
using Swarm.Hosting;

namespace Swarmd;

/// <summary>
/// Shows the health of the node in <c>systemctl status swarmd</c>. For systemd, each node that runs is active, also without a manager.
/// </summary>
/// <param name="systemd">Receives the text.</param>
/// <param name="lifetime">Reports the stop.</param>
/// <param name="host">Has the timeout of the stop.</param>
internal sealed class SystemdStatus(SwarmNode node, ISystemdNotifier systemd, IHostApplicationLifetime lifetime, IOptions<HostOptions> host)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // systemd would kill the process after 90 s, also while the gateway waits for its requests.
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
