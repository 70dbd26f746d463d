// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Options for the introduction of Docker Engines to each other. An engine looks for other engines only at the addresses of the managers. So
/// each manager forwards these connections to another engine, which answers. The content is encrypted, and the manager does not read it.
/// </summary>
public sealed class WorkerIntroductionOptions
{
    /// <summary>
    /// Whether this manager introduces workers. It never does if it listens only on a loopback address, or if the cluster has no Docker
    /// Engines as workers. Default: true.
    /// </summary>
    public bool IsEnabled { get; set; } = true;

    /// <summary>
    /// The TCP port on which the manager listens, and to which it forwards. Docker Engines always use port 7946. Range: 1 to 65,535.
    /// Default: 7946.
    /// </summary>
    public int Port { get; set; } = DockerWorkers.GossipPort;

    /// <summary>The maximum number of connections at the same time. More connections are reset. Minimum: 1. Default: 64.</summary>
    public int MaxConnections { get; set; } = 64;

    /// <summary>The maximum number of connections of one worker at the same time. Minimum: 1. Default: 4.</summary>
    public int MaxConnectionsPerWorker { get; set; } = 4;

    /// <summary>
    /// The maximum number of bytes in each direction of one connection. Docker Engines send at most 20 MiB. Minimum: 64 KiB. Default: 24 MiB.
    /// </summary>
    public long MaxBytes { get; set; } = 24 * 1024 * 1024;

    /// <summary>
    /// How long a connection to another worker can take. Then the manager tries the next worker. The caller waits at most 10 s in total. Must
    /// be greater than zero. Default: 1 s.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The maximum duration of one connection. Must be greater than zero. Default: 30 s.</summary>
    public TimeSpan MaxDuration { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long the manager keeps a connection from an unknown address. A new worker can connect before this manager has received its
    /// description. Minimum: 0. Default: 3 s.
    /// </summary>
    public TimeSpan UnknownWorkerTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Checks the values.</summary>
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
