// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the log broker, which relays task logs from nodes to readers.</summary>
internal sealed class LogBrokerOptions
{
    /// <summary>
    /// Gets or sets the maximum number of concurrent log readers. Additional readers are rejected. Must be at least 1. The default is 1000.
    /// </summary>
    public int MaxSubscriptions { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the per-reader buffer size in bytes, from 64 KiB to 64 MiB. The default is 4 MiB. A full buffer applies backpressure to
    /// nodes. After <see cref="SlowReaderTimeout"/>, lines are dropped and the reader is told how many.
    /// </summary>
    public int BufferBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size in bytes of a message sent to a reader, from 4 KiB to 3 MiB. The default is 512 KiB.
    /// </summary>
    public int MessageBytes { get; set; } = 512 * 1024;

    /// <summary>How long nodes wait for a slow reader before lines are dropped.</summary>
    internal static readonly TimeSpan SlowReaderTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how long a node has to connect, such as after a leader change, before the reader is warned of missing lines. Nodes
    /// known to be down are reported immediately. Must be positive. The default is 5 seconds.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets how long a node has to start responding when the reader is not in follow mode. Must be positive. The default is 30
    /// seconds.
    /// </summary>
    public TimeSpan NodeResponseTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.AtLeast(MaxSubscriptions, 1, nameof(MaxSubscriptions));
        OptionCheck.Range(BufferBytes, 64 * 1024, 64 * 1024 * 1024, nameof(BufferBytes));
        OptionCheck.Range(MessageBytes, 4 * 1024, SwarmDefaults.MaxMessageSize * 3 / 4, nameof(MessageBytes));
        OptionCheck.Positive(NodeConnectTimeout, nameof(NodeConnectTimeout));
        OptionCheck.Positive(NodeResponseTimeout, nameof(NodeResponseTimeout));
    }
}
