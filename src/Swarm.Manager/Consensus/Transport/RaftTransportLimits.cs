// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Limits and timeouts for <see cref="RaftTransport"/>.</summary>
internal static class RaftTransportLimits
{
    /// <summary>The capacity of each of a peer's two queues. Excess messages are dropped.</summary>
    public const int MaxQueued = 4096;

    /// <summary>The maximum batch size. A single larger message is still sent.</summary>
    public const int MaxBatchBytes = 1024 * 1024;

    /// <summary>The maximum number of concurrent calls to a SwarmKit peer, not counting the call that carries log entries.</summary>
    public const int MaxParallelCalls = 8;

    public const int SnapshotChunkBytes = 512 * 1024;

    public static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan SnapshotChunkTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long the receiver has to persist a snapshot after the last chunk.</summary>
    public static readonly TimeSpan SnapshotEndTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The initial delay before reopening a failed stream. It doubles with each failure.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest delay. A member that lost its disk listens for twice as long before it creates a cluster.</summary>
    public static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets the timeout for sending a message or batch. It grows by <c>SendTimeout</c> per 64 KiB to allow for slow networks.
    /// </summary>
    public static TimeSpan SendTimeoutOf(long bytes) => SendTimeout * (1 + (bytes / (64 * 1024)));
}
