// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>An upload under a temporary name. It replaces its destination only when it is complete, so a failure loses nothing.</summary>
/// <param name="parent">The destination's directory, which this object owns.</param>
/// <param name="isTrusted">Whether to use the guest's own permissions, and hand the file over to the user.</param>
internal sealed class PendingFile(FileEntry entry, Descriptor parent, byte[] name, Account user, bool isTrusted) : IDisposable
{
    private const int ModeMask = 0b1_111_111_111;
    private const int DefaultMode = 0b110_100_100;
    private const int StickyBit = 0b1_000_000_000;

    private static long _count;

    private byte[]? _temporary;
    private Descriptor? _file;

    private string Action => $"write '{entry.Path}'";

    public void Open() => Run(OpenCore);

    public void Write(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            int count = _file!.Write(data);
            data = count > 0 ? data[count..] : throw GuestException.FromErrno(Action, _file.Error);
        }
    }

    public unsafe void Complete()
    {
        if (_temporary is null)
        {
            _ = Check(ftruncate(_file!.Fd, entry.Length), Action);
        }

        if (_file is not null && entry.ModifiedMs > 0)
        {
            (long seconds, long milliseconds) = Math.DivRem(entry.ModifiedMs, 1000);
            long* times = stackalloc long[] { seconds, milliseconds * 1_000_000, seconds, milliseconds * 1_000_000 };
            _ = futimens(_file.Fd, times);
        }

        if (_temporary is not null)
        {
            Run(() => Check(renameat(parent.Fd, _temporary, parent.Fd, name), Action));
            _temporary = null;
        }
    }

    public void Dispose()
    {
        if (_temporary is not null)
        {
            Run(() => unlinkat(parent.Fd, _temporary, 0));
            _temporary = null;
        }

        _file?.Dispose();
        parent.Dispose();
    }

    private void Run(Func<int> call) => _ = isTrusted ? call() : user.Run(call);

    private int OpenCore()
    {
        FileStatus? existing = FileStatus.Of(parent.Fd, name);
        bool isLink = entry.LinkTarget.Length > 0;
        if (existing is not null && existing.Value.Kind != EntryKind.File && !(isLink && existing.Value.IsLink))
        {
            bool isDirectory = existing.Value.Kind == EntryKind.Directory;
            string why = isDirectory ? "it is a directory. Include the file name in the path" : "it is a link or a special file";
            throw new GuestException(GuestError.InvalidArgument, $"cannot {Action}: {why}");
        }

        byte[] temporary = ToNative($".swarm-upload-{TimeProvider.System.GetUtcNow().UtcTicks:x}-{++_count}");
        if (isLink)
        {
            _ = Check(symlinkat(ToNative(entry.LinkTarget), parent.Fd, temporary), Action);
            _temporary = temporary;
        }
        else
        {
            OpenFile(temporary, existing);
        }

        return isTrusted ? fchownat(parent.Fd, _temporary ?? name, user.User, user.Group, AT_SYMLINK_NOFOLLOW) : 0;
    }

    private void OpenFile(byte[] temporary, FileStatus? existing)
    {
        // A rename alone would also replace a file that the user may not write to.
        // A read-only upload may replace its owner's earlier copy, so that a Git checkout can be uploaded again.
        const int ownerWrite = 0b010_000_000;
        bool mustBeWritable = existing is not null && (existing.Value.User != user.User || (entry.Mode & ownerWrite) != 0);
        _file = existing is null ? null : Descriptor.Open(parent.Fd, name, O_WRONLY | O_NOFOLLOW);
        if (mustBeWritable && _file is null && Errno != ETXTBSY)
        {
            throw GuestException.FromErrno(Action, Errno);
        }

        int mode = (int)entry.Mode & ModeMask;
        bool keepsMode = existing is not null && mode == DefaultMode;
        bool isReplaceable = _file is null || IsReplaceable(existing!.Value);
        if (isReplaceable && Descriptor.Open(parent.Fd, temporary, O_WRONLY | O_CREAT | O_EXCL, 0b110_000_000) is { } created)
        {
            _file?.Dispose();
            _file = created;
            _temporary = temporary;
            _ = fchmod(created.Fd, keepsMode ? existing!.Value.Mode & ModeMask : mode);
            return;
        }

        if (_file is null || (isReplaceable && Errno is not (EACCES or EROFS)))
        {
            throw GuestException.FromErrno(Action, Errno);
        }

        // The file is writable, but its name is not. Checking for space first keeps at least a full disk from damaging it.
        if (FileStatus.Of(_file.Fd)?.Kind != EntryKind.File)
        {
            throw new GuestException(GuestError.InvalidArgument, $"cannot {Action}: it is a special file");
        }

        FileSystemStatus disk = FileSystemStatus.Of(_file);
        if (disk.Blocks > 0 && entry.Length - existing!.Value.AllocatedBytes > disk.AvailableBlocks * disk.BlockBytes)
        {
            throw GuestException.FromErrno(Action, ENOSPC);
        }

        _ = keepsMode ? 0 : fchmod(_file.Fd, mode);
    }

    // A mount point can't be renamed over, nor can another user's file in a directory such as /tmp.
    private bool IsReplaceable(FileStatus existing)
    {
        FileStatus directory = FileStatus.Of(parent.Fd).GetValueOrDefault();
        bool isProtected = (directory.Mode & StickyBit) != 0 && existing.User != user.User && directory.User != user.User;
        return !existing.IsMountPoint && !isProtected;
    }
}
