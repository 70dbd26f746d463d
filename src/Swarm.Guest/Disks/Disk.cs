// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>One of the node's file systems that programs can write to, and the thresholds that protect it.</summary>
internal sealed class Disk(Descriptor probe)
{
    private const long MaxReserveBytes = 2L << 30;
    private const long MinReserveBytes = 256 << 20;
    private const long MinAllowanceBytes = 128 << 10;
    private const long EndlessBytes = 1L << 60;
    private const long MinBytesPerFile = 512;

    // These aren't the node's disks, and asking a file server for its free space could block the guest.
    private static readonly string[] RemoteTypes = ["nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.sshfs", "fuse.glusterfs", "fuse.rclone"];
    private static readonly string[] KernelDirectories = ["/proc/", "/sys/", "/dev/"];

    private long _total;
    private long _costPerFile;

    /// <summary>Gets the mount points on this disk. They are kept open, because programs can rename their parents.</summary>
    public List<(Descriptor Mount, bool IsRoot)> Mounts { get; } = [];

    /// <summary>Gets the free bytes at the last sample. If inodes are scarcer than blocks, they decide.</summary>
    public long Free { get; private set; }

    /// <summary>Gets the least that a file counts for. It stays the same for as long as the baseline does.</summary>
    public long BytesPerFile { get; private set; }

    /// <summary>Gets the free space below which a container's files must not grow much.</summary>
    public long Reserve => Math.Clamp(_total / 10, Math.Min(_total / 4, MinReserveBytes), MaxReserveBytes);

    /// <summary>Gets the free space below which nothing more is written.</summary>
    public long Floor => Reserve / 4;

    /// <summary>Gets how much a container may still add. It shrinks with the free space, so many containers can't use it all.</summary>
    public long Allowance => Math.Max(MinAllowanceBytes, (Math.Min(Free, Reserve) - Floor) / 8);

    /// <summary>Gets or sets the most free space since the container's files were last measured.</summary>
    public long Mark { get; set; }

    /// <summary>Gets the free space at which to measure them again.</summary>
    public long Threshold => Math.Min(Reserve, Mark - Math.Max(2 * MinAllowanceBytes, Math.Min(Mark, Reserve) / 8));

    /// <summary>Gets or sets the size of the container's files when the disk became low, or null if it has room.</summary>
    public long? Baseline { get; set; }

    /// <summary>Gets or sets the size of the container's files at the last measurement.</summary>
    public long Size { get; set; }

    /// <summary>Gets or sets what the container must undo to write again, or null if it hasn't been evicted.</summary>
    public Eviction? Eviction { get; set; }

    public bool HasEvicted => Eviction is not null;

    /// <summary>Gets or sets the programs' activity when the disk was first found below its floor.</summary>
    public Activity? ActivityAtFloor { get; set; }

    /// <summary>Finds the disks behind the container's writable mounts.</summary>
    /// <param name="hasQuota">Whether the root file system has a quota, in which case it may report that instead of its disk.</param>
    public static List<Disk> FindAll(bool hasQuota)
    {
        var disks = new List<Disk>();
        foreach (string path in FindWritableMounts())
        {
            Descriptor? mount = Descriptor.Open(AT_FDCWD, ToNative(path), O_PATH);
            if (mount is null || FileStatus.Of(mount.Fd)?.Kind is null or EntryKind.Other || FileSystemStatus.Of(mount).TotalBytes <= 0)
            {
                mount?.Dispose();
                continue;
            }

            // The engine keeps /etc/hostname beside the root file system, which under gVisor claims to be endless.
            bool isDisguised = path == "/" && (hasQuota || FileSystemStatus.Of(mount).TotalBytes > EndlessBytes);
            Descriptor probe = (isDisguised ? Descriptor.Open(AT_FDCWD, ToNative("/etc/hostname"), O_PATH) : null) ?? mount;
            Disk? disk = disks.Find(candidate => candidate.Contains(probe));
            if (disk is null)
            {
                disk = new Disk(probe);
                disk.Sample();
                disks.Add(disk);
            }

            disk.Mounts.Add((mount, path == "/"));
        }

        return disks;
    }

    /// <summary>Compares sizes, because an overlay has its own device number, but reports the size of the disk under it.</summary>
    public bool Contains(Descriptor file)
    {
        long total = FileSystemStatus.Of(file).TotalBytes;
        return FileSystemStatus.Of(probe).TotalBytes == total
            || Mounts.Exists(entry => FileSystemStatus.Of(entry.Mount).TotalBytes == total);
    }

    public void Sample()
    {
        FileSystemStatus status = FileSystemStatus.Of(probe);
        if (status.TotalBytes <= 0)
        {
            return;
        }

        _total = status.TotalBytes;
        Free = status.AvailableBlocks * status.BlockBytes;
        long share = status.Files > 0 && status.FreeFiles <= status.Files ? _total / status.Files : 0;

        // XFS and ZFS make inodes from free space, so their number falls as the disk fills, and a share of the total would soar.
        _costPerFile = status.FreeFiles > 0 ? Math.Min(share, Math.Max(MinBytesPerFile, Free / status.FreeFiles)) : share;
        if (share > 0)
        {
            Free = Math.Min(Free, status.FreeFiles * share);
        }

        Mark = Math.Max(Mark, Free);
        Eviction = Free >= Eviction?.Free ? null : Eviction;
        ActivityAtFloor = Free < Floor ? ActivityAtFloor : null;
        Baseline = Free < Reserve + (Reserve / 8) ? Baseline : null;
    }

    /// <summary>Creates a measurement of the container's files that can be compared with the baseline.</summary>
    public UsedSpace BeginMeasurement(long createdAt)
    {
        BytesPerFile = Baseline is null ? _costPerFile : BytesPerFile;
        return new UsedSpace(this, createdAt);
    }

    private static IEnumerable<string> FindWritableMounts()
    {
        foreach (string[] fields in MountInfo.Read())
        {
            int dash = Array.IndexOf(fields, "-");
            if (dash < 6 || dash + 3 >= fields.Length || !IsWritable(fields[5]) || !IsWritable(fields[dash + 3]))
            {
                continue;
            }

            string type = fields[dash + 1];
            string path = MountInfo.GetPath(fields);
            bool isKernel = Array.Exists(KernelDirectories, directory => $"{path}/".StartsWith(directory, StringComparison.Ordinal));
            if (!MountInfo.IsOwnMemory(fields) && !isKernel && Array.IndexOf(RemoteTypes, type) < 0)
            {
                yield return path;
            }
        }
    }

    private static bool IsWritable(string options) => options.StartsWith("rw", StringComparison.Ordinal);
}

/// <summary>Either condition lets an evicted container write again.</summary>
/// <param name="Baseline">The size that its files must return to, within the allowance, or null if they had never been measured.</param>
/// <param name="Free">The free space that the disk must return to.</param>
internal sealed record Eviction(long? Baseline, long Free);
