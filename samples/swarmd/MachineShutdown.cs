// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using Swarm.Hosting;

namespace Swarmd;

/// <summary>Stops tasks along with the node when the machine is shutting down, since they cannot keep running anyway.</summary>
internal sealed class MachineShutdown : IHostedService
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    // The host runs this callback before stopping the node. Register it here because node startup can delay StartAsync for a long time.
    public MachineShutdown(SwarmNode node, IHostApplicationLifetime lifetime) =>
        lifetime.ApplicationStopping.Register(() =>
        {
            if (IsInProgress())
            {
                node.StopsTasksOnShutdown = true;
            }
        });

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // Returns false if there is no systemd, for example in a container.
    private static bool IsInProgress()
    {
        try
        {
            return Process.RunAndCaptureText("systemctl", ["is-system-running"], Limit).StandardOutput.Trim() == "stopping";
        }
        catch (Exception e) when (e is Win32Exception or TimeoutException)
        {
            // systemctl is not installed, or hangs.
            return false;
        }
    }
}
