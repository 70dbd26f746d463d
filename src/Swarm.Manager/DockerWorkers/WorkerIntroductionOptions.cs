// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Options for helping Docker Engines discover each other. An engine looks for peers only at manager addresses, so each manager forwards
/// those connections to another engine. The traffic is encrypted, and the manager does not inspect it.
/// </summary>
public sealed class WorkerIntroductionOptions
{
    /// <summary>
    /// Gets or sets whether this manager introduces workers to each other. Has no effect if it listens only on loopback or the cluster has
    /// no Docker Engine workers. The default is true.
    /// </summary>
    public bool IsEnabled { get; set; } = true;

    /// <summary>
    /// Gets or sets the TCP port to listen on and forward to, from 1 to 65,535. The default is 7946, which Docker Engines always use.
    /// </summary>
    public int Port { get; set; } = DockerWorkers.GossipPort;

    /// <summary>
    /// Gets or sets the maximum number of concurrent connections. Excess connections are reset. Must be at least 1. The default is 64.
    /// </summary>
    public int MaxConnections { get; set; } = 64;

    /// <summary>Gets or sets the maximum number of concurrent connections per worker. Must be at least 1. The default is 4.</summary>
    public int MaxConnectionsPerWorker { get; set; } = 4;

    /// <summary>
    /// Gets or sets the byte limit for each direction of a connection. Docker Engines send at most 20 MiB. Must be at least 64 KiB. The
    /// default is 24 MiB.
    /// </summary>
    public long MaxBytes { get; set; } = 24 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the timeout for connecting to a worker before trying the next. The calling engine waits at most 10 seconds in total.
    /// Must be positive. The default is 1 second.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or sets the maximum connection lifetime. Must be positive. The default is 30 seconds.</summary>
    public TimeSpan MaxDuration { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets how long to hold a connection from an unknown address, since a new worker may connect before this manager receives its
    /// description. Must not be negative. The default is 3 seconds.
    /// </summary>
    public TimeSpan UnknownWorkerTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(Port, 1, 65_535, nameof(Port));
        OptionCheck.AtLeast(MaxConnections, 1, nameof(MaxConnections));
        OptionCheck.AtLeast(MaxConnectionsPerWorker, 1, nameof(MaxConnectionsPerWorker));
        OptionCheck.AtLeast(MaxBytes, 64 * 1024, nameof(MaxBytes));
        OptionCheck.Positive(ConnectTimeout, nameof(ConnectTimeout));
        OptionCheck.Positive(MaxDuration, nameof(MaxDuration));
        OptionCheck.NotNegative(UnknownWorkerTimeout, nameof(UnknownWorkerTimeout));
    }
}
