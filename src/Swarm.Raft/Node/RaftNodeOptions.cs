// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>Options for a <see cref="RaftNode"/>. They are read once, when the member is created.</summary>
public sealed class RaftNodeOptions
{
    /// <summary>Gets or sets the options of the Raft algorithm.</summary>
    public RaftOptions Core { get; set; } = new();

    /// <summary>Gets or sets the name of the group, which is a label of all metrics. Null by default: the label is empty.</summary>
    public string? Group { get; set; }

    /// <summary>
    /// Gets or sets the time between two ticks: 1 ms to 1 min, 100 ms by default. <see cref="RaftNode.SetTickInterval"/> can change it
    /// later, except with <see cref="ReadMode.Lease"/>. With leases it must be the same on every member.
    /// </summary>
    public TimeSpan TickInterval { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gets or sets the maximum number of waiting proposals and reads. Further requests fail with Busy. 100,000 by default, at least 1.
    /// </summary>
    public int MaxWaiting { get; set; } = 100_000;

    /// <summary>
    /// Gets or sets the maximum number of received messages that wait. Further messages are dropped. 16,384 by default, at least 1.
    /// </summary>
    public int MaxReceived { get; set; } = 16_384;

    /// <summary>Gets or sets the number of entries after which a snapshot is due: 10,000 by default, at least 1.</summary>
    public long SnapshotEntries { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets how many bytes of entries trigger a snapshot: 64 MiB by default, at least 1. After a snapshot of 1 MiB or more, the log
    /// also has to grow by the size of that snapshot.
    /// </summary>
    public long SnapshotBytes { get; set; } = 64L * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of entries that are kept before a snapshot, for members that are slightly behind: 500 by default.
    /// </summary>
    public long KeepEntries { get; set; } = 500;

    /// <summary>Gets or sets the maximum size of the entries that are kept before a snapshot, in bytes: 32 MiB by default.</summary>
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

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        ArgumentNullException.ThrowIfNull(Core);
        Core.Validate();
        Check(
            TickInterval >= TimeSpan.FromMilliseconds(1) && TickInterval <= TimeSpan.FromMinutes(1),
            nameof(TickInterval),
            "must be from 1 ms to 1 min"
        );
        Check(MaxWaiting >= 1, nameof(MaxWaiting), "must be at least 1");
        Check(MaxReceived >= 1, nameof(MaxReceived), "must be at least 1");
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
