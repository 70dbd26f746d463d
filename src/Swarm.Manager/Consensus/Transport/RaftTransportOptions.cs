// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Grpc;

/// <summary>Options for a <see cref="RaftTransport"/>.</summary>
public sealed class RaftTransportOptions
{
    /// <summary>The name of the feature that shows that a member supports the streams of this transport.</summary>
    public const string LinkFeature = "raft-link";

    /// <summary>
    /// Gets or sets the maximum number of waiting messages for one member, for each of the two queues: 4,096 by default. Further messages
    /// are dropped.
    /// </summary>
    public int MaxQueued { get; set; } = 4096;

    /// <summary>
    /// Gets or sets the maximum size of one batch of messages in a stream, in bytes: 1 MiB by default, at most 3 MiB. A batch can always
    /// contain one message.
    /// </summary>
    public int MaxBatchBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of parallel calls to one SwarmKit member, in addition to the call with entries: 8 by default.
    /// </summary>
    public int MaxParallelCalls { get; set; } = 8;

    /// <summary>
    /// Gets or sets the maximum time to send one message or batch: 2 s by default. The same time is added for each 64 KiB, for slow
    /// networks.
    /// </summary>
    public TimeSpan SendTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Gets or sets the maximum time to send one chunk of a snapshot: 10 s by default.</summary>
    public TimeSpan SnapshotChunkTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets the maximum time that the receiver can take to make a snapshot durable, after its last chunk: 60 s by default.
    /// </summary>
    public TimeSpan SnapshotEndTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets or sets the size of a snapshot chunk in bytes: 512 KiB by default, at most 3 MiB.</summary>
    public int SnapshotChunkBytes { get; set; } = 512 * 1024;

    /// <summary>Gets or sets the maximum time for the response to a health check: 1 s by default.</summary>
    public TimeSpan HealthTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets or sets the delay before a broken stream is opened again: 50 ms by default. It doubles with each failure, up to
    /// <see cref="MaxRetryDelay"/>.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Gets or sets the longest delay between two attempts to reach a member: 2 s by default. A message from the member ends the delay.
    /// </summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
    public void Validate()
    {
        const int MaxChunk = 3 * 1024 * 1024;
        Check(MaxQueued >= 1, nameof(MaxQueued), "must be at least 1");
        Check(MaxBatchBytes is >= 1 and <= MaxChunk, nameof(MaxBatchBytes), "must be from 1 byte to 3 MiB");
        Check(MaxParallelCalls >= 1, nameof(MaxParallelCalls), "must be at least 1");
        Check(SendTimeout > TimeSpan.Zero, nameof(SendTimeout), "must be positive");
        Check(SnapshotChunkTimeout > TimeSpan.Zero, nameof(SnapshotChunkTimeout), "must be positive");
        Check(SnapshotEndTimeout > TimeSpan.Zero, nameof(SnapshotEndTimeout), "must be positive");
        Check(SnapshotChunkBytes is >= 1 and <= MaxChunk, nameof(SnapshotChunkBytes), "must be from 1 byte to 3 MiB");
        Check(HealthTimeout > TimeSpan.Zero, nameof(HealthTimeout), "must be positive");
        Check(RetryDelay > TimeSpan.Zero, nameof(RetryDelay), "must be positive");
        Check(MaxRetryDelay >= RetryDelay, nameof(MaxRetryDelay), $"must be at least {nameof(RetryDelay)}");
    }

    internal TimeSpan LimitOf(long bytes) => SendTimeout * (1 + (bytes / (64 * 1024)));

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(RaftTransportOptions)}.{name} {rule}.");
        }
    }
}
