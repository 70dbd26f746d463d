// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Adds up the space that the container takes on one disk, including deleted files that are still open.</summary>
internal sealed class UsedSpace(Disk disk, long createdAt)
{
    private const int ItemsPerStep = 64;
    private const int MaxRememberedFiles = 200_000;

    private readonly HashSet<(long Device, long Inode)> _counted = [];

    public long Bytes { get; private set; }

    public IEnumerable<Pause> Measure()
    {
        int items = 0;
        foreach ((Descriptor mount, bool isRoot) in disk.Mounts)
        {
            FileStatus top = FileStatus.Of(mount.Fd).GetValueOrDefault();
            Add(top);
            foreach (TreeItem item in TreeWalker.Walk(mount.Fd, ToNative("."), int.MaxValue, top.Device))
            {
                // The image's files take no space until they are changed. Other mounts are counted with their own disk.
                bool isOwn = !isRoot || item.Status.ChangedSeconds >= createdAt;
                if (isOwn && !item.IsLeaving && !item.Status.IsMountPoint)
                {
                    Add(item.Status);
                }

                if (++items % ItemsPerStep == 0)
                {
                    yield return default;
                }
            }
        }

        foreach (int pid in ContainerProcesses.ListPids())
        {
            _ = ContainerProcesses.FindOwner(pid)?.Run(() => AddDeletedFiles(pid));
            yield return default;
        }
    }

    private bool AddDeletedFiles(int pid)
    {
        using Descriptor? directory = Descriptor.Open(AT_FDCWD, ToNative($"/proc/{pid}/fd"), O_DIRECTORY);
        foreach (byte[] name in directory is null ? [] : TreeWalker.ReadNames(directory))
        {
            using Descriptor? file = Descriptor.Open(directory!.Fd, name, O_PATH);
            if (file is not null && FileStatus.Of(file.Fd) is { Links: 0, Kind: EntryKind.File } status && disk.Contains(file))
            {
                Add(status);
            }
        }

        return directory is not null;
    }

    private void Add(FileStatus status)
    {
        bool mayRepeat = status.Kind == EntryKind.File && status.Links != 1 && _counted.Count < MaxRememberedFiles;
        if (!mayRepeat || _counted.Add((status.Device, status.Inode)))
        {
            Bytes += Math.Max(status.AllocatedBytes, disk.BytesPerFile);
        }
    }
}
