// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the log broker, which forwards log lines from the nodes of the tasks to readers.</summary>
internal sealed class LogBrokerOptions
{
    /// <summary>The maximum number of simultaneous log readers. More readers are rejected. Minimum: 1. Default: 1000.</summary>
    public int MaxSubscriptions { get; set; } = 1000;

    /// <summary>
    /// The buffer size for each reader in bytes. If the buffer is full, nodes must wait. After <see cref="SlowReaderTimeout"/>, lines are
    /// dropped, and the reader receives their number. Range: 64 KiB to 64 MiB. Default: 4 MiB.
    /// </summary>
    public int BufferBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>The maximum size of a message to a reader in bytes. Range: 4 KiB to 3 MiB. Default: 512 KiB.</summary>
    public int MessageBytes { get; set; } = 512 * 1024;

    /// <summary>The time that nodes wait for a slow reader before lines are dropped.</summary>
    internal static readonly TimeSpan SlowReaderTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The time that a node can take to connect before the reader is notified of missing lines. It matters after a change of leader, when
    /// all nodes connect again. Nodes that are known to be down are reported immediately. Must be greater than zero. Default: 5 s.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The time that a node can take to start to respond if the reader does not follow the logs. Must be greater than zero. Default: 30 s.
    /// </summary>
    public TimeSpan NodeResponseTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Checks the values.</summary>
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
