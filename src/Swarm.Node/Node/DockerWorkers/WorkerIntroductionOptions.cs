// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Options for helping Docker Engines discover each other. An engine looks for peers only at manager addresses, so each manager forwards
/// those connections to another engine. The traffic is encrypted, and the manager does not inspect it.
/// </summary>
internal sealed class WorkerIntroductionOptions
{
    /// <summary>Gets or sets the TCP port to listen on and forward to. The default is 7946, which Docker Engines always use.</summary>
    public int Port { get; set; } = DockerWorkers.GossipPort;

    /// <summary>Gets or sets the maximum number of concurrent connections. Excess connections are reset. The default is 64.</summary>
    public int MaxConnections { get; set; } = 64;

    /// <summary>Gets or sets the maximum number of concurrent connections per worker. The default is 4.</summary>
    public int MaxConnectionsPerWorker { get; set; } = 4;

    /// <summary>
    /// Gets or sets the byte limit for each direction of a connection. Docker Engines send at most 20 MiB. The default is 24 MiB.
    /// </summary>
    public long MaxBytes { get; set; } = 24 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the timeout for connecting to a worker before trying the next. The calling engine waits at most 10 seconds in total.
    /// The default is 1 second.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or sets the maximum connection lifetime. The default is 30 seconds.</summary>
    public TimeSpan MaxDuration { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets how long to hold a connection from an unknown address, since a new worker may connect before this manager receives its
    /// description. The default is 3 seconds.
    /// </summary>
    public TimeSpan UnknownWorkerTimeout { get; set; } = TimeSpan.FromSeconds(3);
}
