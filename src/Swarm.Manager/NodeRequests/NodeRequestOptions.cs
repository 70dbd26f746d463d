// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for requests of clients that nodes execute: measurements and images.</summary>
internal sealed class NodeRequestOptions
{
    /// <summary>The maximum number of clients that read measurements at the same time. Minimum: 1. Default: 100.</summary>
    public int MaxUsageReaders { get; set; } = 100;

    /// <summary>The time between two measurements of a task. Range: 1 s to 60 s. Default: 2 s.</summary>
    public TimeSpan UsageInterval { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The maximum number of clients that load, list or remove images at the same time. Each of them needs up to 2 MiB of memory.
    /// </summary>
    internal const int MaxImageRequests = 16;

    /// <summary>The time that a node can stop to accept data of an image. After that, the other nodes continue without it.</summary>
    internal static readonly TimeSpan ImageStallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The time that a node can take to connect. It matters after a change of leader, when all nodes connect again. Must be greater than
    /// zero. Default: 5 s.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The time that a connected node can take to accept a request. Must be greater than zero. Default: 15 s.</summary>
    public TimeSpan NodeResponseTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.AtLeast(MaxUsageReaders, 1, nameof(MaxUsageReaders));
        OptionCheck.Range(UsageInterval.TotalSeconds, 1, 60, nameof(UsageInterval) + " in s");
        OptionCheck.Positive(NodeConnectTimeout, nameof(NodeConnectTimeout));
        OptionCheck.Positive(NodeResponseTimeout, nameof(NodeResponseTimeout));
    }
}
