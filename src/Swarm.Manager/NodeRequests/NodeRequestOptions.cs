// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for the resource usage and image requests that are relayed from clients to nodes.</summary>
internal sealed class NodeRequestOptions
{
    /// <summary>Gets or sets the maximum number of concurrent usage readers. Must be at least 1. The default is 100.</summary>
    public int MaxUsageReaders { get; set; } = 100;

    /// <summary>Gets or sets the usage sampling interval, from 1 to 60 seconds. The default is 2 seconds.</summary>
    public TimeSpan UsageInterval { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>The maximum number of concurrent image requests. Each uses up to 2 MiB of memory.</summary>
    internal const int MaxImageRequests = 16;

    /// <summary>How long a node can stall an image transfer before the others continue without it.</summary>
    internal static readonly TimeSpan ImageStallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets or sets how long a node has to connect, such as after a leader change. Must be positive. The default is 5 seconds.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets how long a connected node has to accept a request. Must be positive. The default is 15 seconds.</summary>
    public TimeSpan NodeResponseTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.AtLeast(MaxUsageReaders, 1, nameof(MaxUsageReaders));
        OptionCheck.Range(UsageInterval.TotalSeconds, 1, 60, nameof(UsageInterval) + " in s");
        OptionCheck.Positive(NodeConnectTimeout, nameof(NodeConnectTimeout));
        OptionCheck.Positive(NodeResponseTimeout, nameof(NodeResponseTimeout));
    }
}
