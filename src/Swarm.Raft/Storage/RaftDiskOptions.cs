// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Storage;

/// <summary>
/// Options for the files of a member. They are read once, when the <see cref="RaftDisk"/> is opened. They can be different at the next
/// start.
/// </summary>
public sealed class RaftDiskOptions
{
    /// <summary>The minimum size of a segment in bytes: 64 KiB.</summary>
    internal const int MinSegmentBytes = 64 * 1024;

    /// <summary>The maximum number of old snapshots to keep: 100.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxKeepOldSnapshots = 100;

    private const int MaxSegmentBytes = 1024 * 1024 * 1024;

    /// <summary>Gets or sets the directory of the member. It is created if it does not exist. It must contain no other files.</summary>
    public string Directory { get; set; } = "";

    /// <summary>Gets or sets the cipher that encrypts and decrypts the data. Null by default: no encryption. The caller disposes it.</summary>
    public ILogCipher? Cipher { get; set; }

    /// <summary>Gets or sets the file system that contains <see cref="Directory"/>. Default: the files of this machine.</summary>
    public IBlockFileSystem FileSystem { get; set; } = SystemBlockFileSystem.Instance;

    /// <summary>
    /// Gets or sets the size of a log segment in bytes: 64 KiB to 1 GiB, 64 MiB by default. At least two segments are on the disk: one in
    /// use and one prepared. A segment is larger if it contains a single larger record.
    /// </summary>
    public int SegmentBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size to which segments grow while the log is long, in bytes. Each new segment then has half the size of all
    /// earlier segments together. So a member that writes much creates fewer segments. 0 by default: all segments have
    /// <see cref="SegmentBytes"/>.
    /// </summary>
    public int SegmentBytesWhenBusy { get; set; }

    /// <summary>Gets or sets the number of applied entries after which a snapshot is due: 10,000 by default, at least 1.</summary>
    public int SnapshotEntries { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets the size of the applied entries after which a snapshot is due, in bytes, if this limit is reached first: 64 MiB by
    /// default, at least 1.
    /// </summary>
    public long SnapshotBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of entries that are kept before a snapshot, for members that are slightly behind: 500 by default, at
    /// least 0.
    /// </summary>
    public int KeepEntries { get; set; } = 500;

    /// <summary>
    /// Gets or sets the maximum size of the entries that are kept before a snapshot, in bytes: 32 MiB by default, at least 0.
    /// </summary>
    public long KeepBytes { get; set; } = 32 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the number of old snapshots to keep, in addition to the latest one: 0 by default, up to 100. The log since the oldest
    /// snapshot is also kept. So an older snapshot can replace a damaged latest snapshot.
    /// </summary>
    public int KeepOldSnapshots { get; set; }

    /// <summary>
    /// Gets or sets whether a log is opened although its entries after the last snapshot end in a damaged or missing part of the last segment.
    /// False by default. <b>Acknowledged writes and votes can be lost.</b> So use it only before
    /// <see cref="RaftInitialState.ForceNewGroup"/>, if no other member has the log.
    /// </summary>
    public bool AcceptsLostEnd { get; set; }

    /// <summary>
    /// Creates options for a member in a small program: segments of 512 KiB (up to 16 MiB while much is written), a snapshot after 1 MiB,
    /// and 256 KiB of entries for members that are slightly behind.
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

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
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
            throw new ArgumentException($"{name} is {value}. It must be from {min} to {max}.");
        }
    }
}
