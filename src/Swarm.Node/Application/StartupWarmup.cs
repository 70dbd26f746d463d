// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Swarm.Manager;
using Swarm.Manager.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Runs <see cref="ManagerWarmup"/> on a second core, since startup is dominated by JIT compilation and is single-threaded until the Raft
/// log is open.
/// </summary>
internal static class StartupWarmup
{
    private static int _hasBegun;

    /// <summary>Starts the warmup in the background, at most once per process. This method is thread-safe.</summary>
    public static void Begin(SwarmNodeOptions options, bool hasServices, IEnumerable<ManagerFeature> features, ILogger logger)
    {
        // A node that joins a cluster may never become leader, so the compilation could be wasted.
        bool isAlone = options.Peers.Count == 0 && string.IsNullOrEmpty(options.Cluster.JoinToken);
        bool canHelp = RuntimeFeature.IsDynamicCodeCompiled && Environment.ProcessorCount > 1;
        if (isAlone && canHelp && Interlocked.Exchange(ref _hasBegun, 1) == 0)
        {
            // A wrong guess only costs time.
            bool isFirstStart = !Directory.Exists(Path.Join(options.StateDirectory, "raft"));
            ThreadPool.UnsafeQueueUserWorkItem(_ => ManagerWarmup.Run(isFirstStart, hasServices, features, logger), null);
        }
    }
}
