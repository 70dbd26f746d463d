// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The limits and timeouts of the <see cref="RaftTransport"/>.</summary>
internal static class RaftTransportLimits
{
    /// <summary>Waiting messages for one member, in each of its two queues. Further messages are dropped.</summary>
    public const int MaxQueued = 4096;

    /// <summary>A batch in a stream can always contain one message.</summary>
    public const int MaxBatchBytes = 1024 * 1024;

    /// <summary>Calls to one SwarmKit member, in addition to the call with entries.</summary>
    public const int MaxParallelCalls = 8;

    public const int SnapshotChunkBytes = 512 * 1024;

    public static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan SnapshotChunkTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The time in which the receiver must make a snapshot durable, after its last chunk.</summary>
    public static readonly TimeSpan SnapshotEndTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The delay before a broken stream is opened again. It doubles with each failure.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    public static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>Gets the time to send one message or batch. Each 64 KiB add the same time again, for slow networks.</summary>
    public static TimeSpan SendTimeoutOf(long bytes) => SendTimeout * (1 + (bytes / (64 * 1024)));
}
