// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Storage;

/// <summary>
/// Storage options for a member. They are read once, when the <see cref="RaftDisk"/> is opened, and can change between runs.
/// </summary>
public sealed class RaftDiskOptions
{
    /// <summary>The minimum size of a segment in bytes: 64 KiB.</summary>
    internal const int MinSegmentBytes = 64 * 1024;

    /// <summary>The maximum number of old snapshots to keep: 100.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxKeepOldSnapshots = 100;

    private const int MaxSegmentBytes = 1024 * 1024 * 1024;

    /// <summary>Gets or sets the member's data directory. It is created if needed, and must contain no other files.</summary>
    public string Directory { get; set; } = "";

    /// <summary>
    /// Gets or sets the cipher for data at rest, or null (the default) for no encryption. The caller is responsible for disposing it.
    /// </summary>
    public ILogCipher? Cipher { get; set; }

    /// <summary>Gets or sets the file system that contains <see cref="Directory"/>. The default is the local file system.</summary>
    public IBlockFileSystem FileSystem { get; set; } = IBlockFileSystem.Default;

    /// <summary>
    /// Gets or sets the log segment size in bytes, from 64 KiB to 1 GiB. The default is 64 MiB. Allow space for at least two segments, one
    /// active and one preallocated. A segment grows if needed to fit a single oversized record.
    /// </summary>
    public int SegmentBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size, in bytes, that segments grow to under heavy write load. To reduce the number of files, each new
    /// segment is half the combined size of the earlier ones. The default is 0, which keeps all segments at <see cref="SegmentBytes"/>.
    /// </summary>
    internal int SegmentBytesWhenBusy { get; set; }

    /// <summary>Gets or sets the number of applied entries that triggers a snapshot. Must be at least 1. The default is 10,000.</summary>
    public int SnapshotEntries { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets the total size of applied entries, in bytes, that triggers a snapshot regardless of their number. Must be at least 1.
    /// The default is 64 MiB.
    /// </summary>
    public long SnapshotBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of pre-snapshot entries retained for lagging members. Must not be negative. The default is 500.
    /// </summary>
    public int KeepEntries { get; set; } = 500;

    /// <summary>
    /// Gets or sets the maximum total size of retained pre-snapshot entries, in bytes. Must not be negative. The default is 32 MiB.
    /// </summary>
    public long KeepBytes { get; set; } = 32 * 1024 * 1024;

    /// <summary>
    /// Gets or sets how many snapshots to keep besides the latest, up to 100. The log is retained back to the oldest, so that recovery can
    /// fall back to an older snapshot if the latest is corrupt. The default is 0.
    /// </summary>
    public int KeepOldSnapshots { get; set; }

    /// <summary>
    /// Gets or sets whether to open a log whose last segment has a corrupt or missing tail after the latest snapshot. The default is false.
    /// <b>Acknowledged writes and votes can be lost</b>, so enable this only before <see cref="RaftInitialState.ForceNewGroup"/>, when no
    /// other member has the log.
    /// </summary>
    public bool AllowLostTail { get; set; }

    /// <summary>
    /// Creates options for a small footprint: 512 KiB segments (up to 16 MiB under load), a snapshot every 1 MiB, and 256 KiB of entries
    /// retained for lagging members.
    /// </summary>
    public static RaftDiskOptions Embedded(string directory) =>
        new()
        {
            Directory = directory,
            SegmentBytes = 512 * 1024,
            SegmentBytesWhenBusy = 16 * 1024 * 1024,
            SnapshotBytes = 1024 * 1024,
            KeepBytes = 256 * 1024,
        };

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        if (string.IsNullOrEmpty(Directory))
        {
            throw new ArgumentException("Directory is not set.");
        }

        ArgumentNullException.ThrowIfNull(FileSystem);
        Check(nameof(SegmentBytes), SegmentBytes, MinSegmentBytes, MaxSegmentBytes);
        Check(nameof(SegmentBytesWhenBusy), SegmentBytesWhenBusy, 0, MaxSegmentBytes);
        Check(nameof(SnapshotEntries), SnapshotEntries, 1, int.MaxValue);
        Check(nameof(SnapshotBytes), SnapshotBytes, 1, long.MaxValue);
        Check(nameof(KeepEntries), KeepEntries, 0, int.MaxValue);
        Check(nameof(KeepBytes), KeepBytes, 0, long.MaxValue);
        Check(nameof(KeepOldSnapshots), KeepOldSnapshots, 0, MaxKeepOldSnapshots);
    }

    private static void Check(string name, long value, long min, long max)
    {
        if (value < min || value > max)
        {
            throw new ArgumentException($"{name} is {value}. It must be between {min} and {max}.");
        }
    }
}
