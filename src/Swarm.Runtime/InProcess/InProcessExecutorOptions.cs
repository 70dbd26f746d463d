// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>Options for <see cref="InProcessExecutor"/>.</summary>
public sealed class InProcessExecutorOptions
{
    /// <summary>Gets or sets how long work has to finish after a stop request. Must not be negative. The default is 10 seconds.</summary>
    public TimeSpan StopGracePeriod { get; set; } = SwarmDefaults.StopGracePeriod;

    /// <summary>Gets or sets the maximum number of output lines retained per task, from 1 to 1,000,000. The default is 1,000.</summary>
    public int MaxLogLines { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the maximum output line length, from 16 bytes to 1 MiB. Longer lines are split. The default is 16 KiB.
    /// </summary>
    public int MaxLogLineBytes { get; set; } = 16 * 1024;

    /// <summary>Gets or sets the maximum number of ports a task can report, from 1 to 1,000. The default is 64.</summary>
    public int MaxPorts { get; set; } = 64;

    /// <summary>Gets or sets the CPU capacity that the node advertises, in billionths of a core. The default is 0 (none).</summary>
    public long NanoCpus { get; set; }

    /// <summary>Gets or sets the memory capacity that the node advertises, in bytes. The default is 0 (none).</summary>
    public long MemoryBytes { get; set; }

    /// <summary>
    /// Gets or sets the service provider from which each running task gets a scope. If null (the default), tasks have no services.
    /// </summary>
    public IServiceProvider? Services { get; set; }

    /// <summary>
    /// Gets or sets the configuration section that holds a subsection for each registered work name. Must not be empty. The default is
    /// <c>Swarm:Work</c>.
    /// </summary>
    public string ConfigurationSection { get; set; } = "Swarm:Work";

    /// <summary>
    /// Gets or sets a token that must be triggered before tasks start. <c>AddSwarmNode</c> sets it to the host's <c>ApplicationStarted</c>
    /// token. The default is already canceled.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public CancellationToken ApplicationStarted { get; set; } = new(canceled: true);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        Check(StopGracePeriod >= TimeSpan.Zero, nameof(StopGracePeriod), "must not be negative");
        Check(!string.IsNullOrWhiteSpace(ConfigurationSection), nameof(ConfigurationSection), "must not be empty");
        Check(MaxLogLines is >= 1 and <= 1_000_000, nameof(MaxLogLines), "must be between 1 and 1000000");
        Check(MaxLogLineBytes is >= 16 and <= 1_048_576, nameof(MaxLogLineBytes), "must be between 16 and 1048576");
        Check(MaxPorts is >= 1 and <= 1000, nameof(MaxPorts), "must be between 1 and 1000");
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
