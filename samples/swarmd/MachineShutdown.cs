// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using Swarm.Hosting;

namespace Swarmd;

/// <summary>Finds out whether the machine is shutting down. Then the tasks of the node cannot continue without it.</summary>
internal static class MachineShutdown
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>Stops the tasks with the node if the machine is shutting down, although they usually continue.</summary>
    /// <param name="services">The services of the host.</param>
    public static void StopTasks(IServiceCollection services) =>
        services
            .AddOptions<SwarmNodeOptions>()
            .Configure<IHostApplicationLifetime>(
                static (node, lifetime) =>
                {
                    // The host stops the node only after this callback.
                    lifetime.ApplicationStopping.Register(() => node.StopTasksOnShutdown |= IsInProgress());
                }
            );

    // Returns false if there is no systemd, for example in a container.
    private static bool IsInProgress()
    {
        var start = new ProcessStartInfo("systemctl", "is-system-running") { RedirectStandardOutput = true, RedirectStandardError = true };
        try
        {
            using Process systemctl = Process.Start(start)!;
            if (systemctl.WaitForExit(Limit))
            {
                return systemctl.StandardOutput.ReadToEnd().Trim() == "stopping";
            }

            systemctl.Kill();
        }
        catch (Win32Exception)
        {
            // There is no systemctl.
        }

        return false;
    }
}
