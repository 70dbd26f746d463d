// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>Options for a <see cref="RaftNode"/>. They are read once, when the member is created.</summary>
public sealed class RaftNodeOptions
{
    /// <summary>Gets or sets the Raft algorithm options.</summary>
    public RaftOptions Core { get; set; } = new();

    /// <summary>Gets or sets the group name used to tag metrics. The default is null, which produces an empty tag.</summary>
    public string? Group { get; set; }

    /// <summary>
    /// Gets or sets the tick interval, from 1 ms to 1 minute. The default is 100 ms. With <see cref="ReadMode.Lease"/>, it is fixed and
    /// must match on all members; otherwise, <see cref="RaftNode.SetTickInterval"/> can change it later.
    /// </summary>
    public TimeSpan TickInterval { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gets or sets the maximum number of pending proposals and reads, beyond which requests fail with Busy. Must be at least 1. The
    /// default is 100,000.
    /// </summary>
    public int MaxPendingRequests { get; set; } = 100_000;

    /// <summary>Gets or sets the number of entries that triggers a snapshot. Must be at least 1. The default is 10,000.</summary>
    public long SnapshotEntries { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets how many bytes of entries trigger a snapshot: 64 MiB by default, at least 1. After a snapshot of 1 MiB or more, the log
    /// also has to grow by the size of that snapshot.
    /// </summary>
    public long SnapshotBytes { get; set; } = 64L * 1024 * 1024;

    /// <summary>Gets or sets the maximum number of pre-snapshot entries retained for lagging members. The default is 500.</summary>
    public long KeepEntries { get; set; } = 500;

    /// <summary>Gets or sets the maximum total size of retained pre-snapshot entries, in bytes. The default is 32 MiB.</summary>
    public long KeepBytes { get; set; } = 32L * 1024 * 1024;

    /// <summary>
    /// Gets or sets how far the log may grow along with a large state, in bytes: at least 1, unlimited by default. Without a limit, the log
    /// can reach three times the size of the last snapshot, both in memory and on disk.
    /// </summary>
    /// <remarks>
    /// A lower value means more frequent snapshots, and may keep a slow follower from catching up under load. This is not a quota: it never
    /// rejects writes, and does not reduce <see cref="SnapshotBytes"/> or <see cref="KeepBytes"/>.
    /// </remarks>
    public long MaxLogBytes { get; set; } = long.MaxValue;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        ArgumentNullException.ThrowIfNull(Core);
        Core.Validate();
        Check(
            TickInterval >= TimeSpan.FromMilliseconds(1) && TickInterval <= TimeSpan.FromMinutes(1),
            nameof(TickInterval),
            "must be between 1 ms and 1 min"
        );
        Check(MaxPendingRequests >= 1, nameof(MaxPendingRequests), "must be at least 1");
        Check(SnapshotEntries >= 1, nameof(SnapshotEntries), "must be at least 1");
        Check(SnapshotBytes >= 1, nameof(SnapshotBytes), "must be at least 1");
        Check(MaxLogBytes >= 1, nameof(MaxLogBytes), "must be at least 1");
        Check(KeepEntries >= 0, nameof(KeepEntries), "must not be negative");
        Check(KeepBytes >= 0, nameof(KeepBytes), "must not be negative");
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(RaftNodeOptions)}.{name} {rule}.");
        }
    }
}
