// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the streams that tell each node about the tasks, services and other nodes on its networks.</summary>
internal sealed class NetworkStreamOptions
{
    /// <summary>The minimum interval between messages to a node. Once it has elapsed, the next change is sent immediately.</summary>
    internal static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Gets or sets the maximum message size in bytes, from 64 KiB to 3 MiB. An oversized change is sent by itself. The default is 1 MiB.
    /// </summary>
    public int MessageBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets how many changed items can be pending for a slow node before its stream is closed, forcing a full resync. Must be at
    /// least 1. The default is 100,000.
    /// </summary>
    public int MaxPendingItems { get; set; } = 100_000;

    /// <summary>
    /// Gets or sets how long a node has to reconnect after its stream closes or the leader changes. Draining tasks wait for the node during
    /// this time, because it may still send them new connections. Must not be negative. The default is 3 seconds.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(MessageBytes, 64 * 1024, SwarmDefaults.MaxMessageSize * 3 / 4, nameof(MessageBytes));
        OptionCheck.AtLeast(MaxPendingItems, 1, nameof(MaxPendingItems));
        OptionCheck.NotNegative(NodeConnectTimeout, nameof(NodeConnectTimeout));
    }
}
