// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the streams on which nodes receive the content of their networks: tasks, services and other nodes.</summary>
internal sealed class NetworkStreamOptions
{
    /// <summary>The minimum time between two messages to one node. A change is sent immediately if the last message is older.</summary>
    internal static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The maximum size of a message in bytes. A single larger change has its own message. Range: 64 KiB to 3 MiB. Default: 1 MiB.
    /// </summary>
    public int MessageBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// The maximum number of changed items that wait for one slow node. After that, its stream ends, and the node reads the complete state
    /// again. Minimum: 1. Default: 100,000.
    /// </summary>
    public int MaxPendingItems { get; set; } = 100_000;

    /// <summary>
    /// The time that a node can take to connect again after its stream has ended, or after a change of leader. During this time, a task
    /// that stops also waits for this node, because the node may still send new connections to the task. Minimum: 0. Default: 3 s.
    /// </summary>
    public TimeSpan NodeConnectTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(MessageBytes, 64 * 1024, SwarmDefaults.MaxMessageSize * 3 / 4, nameof(MessageBytes));
        OptionCheck.AtLeast(MaxPendingItems, 1, nameof(MaxPendingItems));
        OptionCheck.NotNegative(NodeConnectTimeout, nameof(NodeConnectTimeout));
    }
}
