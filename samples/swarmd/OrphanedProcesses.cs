// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;
using Swarm.Runtime.Process;

namespace Swarmd;

/// <summary>
/// Cleans up task processes when a node that used <c>--executor process</c> restarts without it. The cluster replaces those tasks, but
/// their processes would keep running unsupervised.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class OrphanedProcesses
{
    /// <summary>Gets the process executor's state directory.</summary>
    /// <param name="stateDirectory">The node's state directory.</param>
    /// <returns>The path.</returns>
    public static string GetDirectory(string stateDirectory) => Path.Combine(stateDirectory, "process");

    /// <summary>Terminates any orphaned task processes.</summary>
    /// <param name="stateDirectory">The node's state directory.</param>
    /// <param name="logger">Logs the terminated processes.</param>
    /// <param name="stop">Cancels the wait for the processes.</param>
    /// <returns>A task that completes when the processes have exited.</returns>
    /// <exception cref="Swarm.Core.SwarmException">Another node is using the directory.</exception>
    public static async Task TerminateAsync(string stateDirectory, ILogger<ProcessExecutor> logger, CancellationToken stop)
    {
        string directory = GetDirectory(stateDirectory);
        string tasks = Path.Combine(directory, "tasks");
        if (Directory.Exists(tasks) && Directory.EnumerateDirectories(tasks).Any())
        {
            await using var executor = new ProcessExecutor(new ProcessExecutorOptions { StateDirectory = directory }, logger);
            await executor.ReconcileAsync([], stop);
        }
    }
}
