// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;
using Swarm.Runtime.Process;

namespace Swarmd;

/// <summary>
/// The processes of tasks on a node that was started with <c>--executor process</c> before, and now without it. The cluster replaces these
/// tasks, but the processes would continue without control.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class OldProcesses
{
    /// <summary>Gets the directory of the processes of a node.</summary>
    /// <param name="stateDirectory">The state directory of the node.</param>
    /// <returns>The path.</returns>
    public static string GetDirectory(string stateDirectory) => Path.Combine(stateDirectory, "process");

    /// <summary>Ends the processes. Does nothing if there are none.</summary>
    /// <param name="stateDirectory">The state directory of the node.</param>
    /// <param name="logger">Receives what was ended.</param>
    /// <param name="stop">Cancels the wait for the processes.</param>
    /// <returns>Completes when the processes have ended.</returns>
    /// <exception cref="Swarm.Core.SwarmException">Another node uses the directory.</exception>
    public static async Task EndAsync(string stateDirectory, ILogger<ProcessExecutor> logger, CancellationToken stop)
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
