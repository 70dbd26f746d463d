// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>Options for <see cref="InProcessExecutor"/>.</summary>
public sealed class InProcessExecutorOptions
{
    /// <summary>The maximum time for work to end after a stop request. Default: 10 s. Must not be negative.</summary>
    public TimeSpan StopGracePeriod { get; set; } = SwarmDefaults.StopGracePeriod;

    /// <summary>The maximum number of stored output lines for each task. Default: 1,000. Range: 1 to 1,000,000.</summary>
    public int MaxLogLines { get; set; } = 1000;

    /// <summary>The maximum number of bytes in an output line. Longer lines are split. Default: 16 KiB. Range: 16 to 1,048,576.</summary>
    public int MaxLogLineBytes { get; set; } = 16 * 1024;

    /// <summary>The maximum number of ports that a task can report. Default: 64. Range: 1 to 1,000.</summary>
    public int MaxPorts { get; set; } = 64;

    /// <summary>The CPU capacity that the node reports, in billionths of a core. Default: 0, which reports none.</summary>
    public long NanoCpus { get; set; }

    /// <summary>The memory that the node reports, in bytes. Default: 0, which reports none.</summary>
    public long MemoryBytes { get; set; }

    /// <summary>
    /// The services of the application. Each task gets its own scope while it runs. Default: null, which provides no services.
    /// </summary>
    public IServiceProvider? Services { get; set; }

    /// <summary>
    /// The configuration section that contains one section for each registered work, by name. Default: <c>Swarm:Work</c>. Must not be
    /// empty.
    /// </summary>
    public string ConfigurationSection { get; set; } = "Swarm:Work";

    /// <summary>
    /// Tasks start after this token is cancelled. <c>AddSwarmNode</c> sets it to the token of the host with this name. Default: a cancelled
    /// token.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public CancellationToken ApplicationStarted { get; set; } = new(canceled: true);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(StopGracePeriod >= TimeSpan.Zero, nameof(StopGracePeriod), "must not be negative");
        Check(!string.IsNullOrWhiteSpace(ConfigurationSection), nameof(ConfigurationSection), "must not be empty");
        Check(MaxLogLines is >= 1 and <= 1_000_000, nameof(MaxLogLines), "must be from 1 to 1000000");
        Check(MaxLogLineBytes is >= 16 and <= 1_048_576, nameof(MaxLogLineBytes), "must be from 16 to 1048576");
        Check(MaxPorts is >= 1 and <= 1000, nameof(MaxPorts), "must be from 1 to 1000");
        Check(NanoCpus >= 0, nameof(NanoCpus), "must not be negative");
        Check(MemoryBytes >= 0, nameof(MemoryBytes), "must not be negative");
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(InProcessExecutorOptions)}.{name} {rule}.");
        }
    }
}
