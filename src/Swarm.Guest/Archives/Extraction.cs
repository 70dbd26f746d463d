// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>
/// Applies one untrusted archive to a set. It opens paths one name at a time, follows no link, enters no other mount, and never writes to
/// a file that it hasn't just created.
/// </summary>
internal sealed class Extraction(FileSet set, ChannelInput input) : IDisposable
{
    private const int PrivateMode = 0b111_000_000;

    private readonly TarReader _tar = new(input);
    private DirectoryCursor? _cursor;

    private DirectoryCursor Cursor => _cursor!;

    /// <param name="startsEmpty">Whether to delete everything first. That waits until the input has proved to be an archive.</param>
    public IEnumerable<Pause> Run(bool startsEmpty)
    {
        do
        {
            foreach (Pause pause in _tar.ReadNext())
            {
                yield return pause;
            }

            if (startsEmpty)
            {
                startsEmpty = false;
                MoveTo("", set.Roots[0]);
                foreach (Pause pause in KeepOnly(default))
                {
                    yield return pause;
                }
            }

            foreach (Pause pause in _tar.Entry is { } entry ? Extract(entry) : [])
            {
                yield return pause;
            }

            if (EventLoop.ShouldYield())
            {
                yield return default;
            }
        } while (_tar.Entry is not null);

        _cursor?.Close();
    }

    public void Dispose() => _cursor?.Dispose();

    private static string Normalize(string path)
    {
        string[] names = Array.FindAll(path.Split('/'), static name => name is not ("" or "."));
        return path.StartsWith('/') || path.Contains('\0', StringComparison.Ordinal) || Array.IndexOf(names, "..") >= 0
            ? throw TarFormat.Invalid($"the name {RawPath.Quote(path)} is absolute or contains '..'. Create it with tar -C DIRECTORY .")
            : string.Join('/', names);
    }

    private static (string Directory, string Name) Split(string path) =>
        (path[..Math.Max(0, path.LastIndexOf('/'))], path[(path.LastIndexOf('/') + 1)..]);

    private static string[] GetNamesBelow(string directory, string path) =>
        path[directory.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries);

    private static GuestException Mounted(string path) =>
        TarFormat.Invalid(
            $"it would write to {RawPath.Quote(path)}, where something else is mounted. Fork the snapshot, and copy its files"
        );

    private static unsafe void Write(Descriptor file, ReadOnlySpan<byte> bytes, long offset, string path)
    {
        fixed (byte* source = bytes)
        {
            for (nint done = 0, count; done < bytes.Length; done += count)
            {
                count = pwrite(file.Fd, source + done, bytes.Length - done, offset + done);
                RawPath.Check(count, "write", path);
            }
        }
    }

    private IEnumerable<Pause> Extract(TarEntry entry)
    {
        entry.Path = Normalize(entry.Path);
        SetRoot root = set.FindRoot(entry.Path);
        bool isDirectory = entry.Type == TarType.Directory;
        if (entry.Path == root.Path || set.IsBoundary(entry.Path))
        {
            if (!isDirectory)
            {
                throw Mounted(entry.Path);
            }

            // A directory that only lies under a mount here is no loss.
            return entry.Path == root.Path ? UpdateDirectory(entry, root) : [];
        }

        entry.LinkTarget = entry.Type == TarType.HardLink ? Normalize(entry.LinkTarget) : entry.LinkTarget;

        // GNU tar links a file to itself if it was named twice.
        return entry.Type == TarType.HardLink && entry.LinkTarget == entry.Path ? [] : Replace(entry, root);
    }

    private IEnumerable<Pause> Replace(TarEntry entry, SetRoot root)
    {
        (string directory, string text) = Split(entry.Path);
        MoveTo(directory, root);
        byte[] name = RawPath.ToName(text);
        int result = Create(entry, name);
        if (result < 0 && Errno == EEXIST)
        {
            bool isKept = entry.Type == TarType.Directory && FileStatus.Of(Cursor.Fd, name)?.Kind == EntryKind.Directory;
            foreach (Pause pause in isKept ? [] : Delete(text))
            {
                yield return pause;
            }

            result = isKept ? 0 : Create(entry, name);
            if (result < 0 && Errno == EEXIST)
            {
                throw Mounted(entry.Path);
            }
        }

        RawPath.Check(result, "create", entry.Path);
        using Descriptor? file = entry.Type == TarType.File ? new Descriptor(result) : null;
        foreach (Pause pause in entry.Type == TarType.Directory ? UpdateDirectory(entry, root) : WriteContent(entry, file))
        {
            yield return pause;
        }

        if (entry.Type is not (TarType.Directory or TarType.HardLink))
        {
            FileHandle handle = file is null ? new FileHandle(Cursor.Fd, name) : new FileHandle(file.Fd);
            handle.Apply(entry);
            RawPath.Check(handle.SetTime(entry.ModifiedAt), "set the time of", entry.Path);
        }
    }

    // Returns a regular file's descriptor.
    private int Create(TarEntry entry, byte[] name)
    {
        (long major, long minor) = entry.Device;
        long device = (minor & 0xFF) | ((major & 0xFFF) << 8) | ((minor & 0xFFF00) << 12);
        return entry.Type switch
        {
            TarType.File => openat(Cursor.Fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, PrivateMode),
            TarType.Directory => mkdirat(Cursor.Fd, name, PrivateMode),
            TarType.SymbolicLink => symlinkat(RawPath.ToName(entry.LinkTarget), Cursor.Fd, name),
            TarType.HardLink => Link(entry.LinkTarget, name),
            TarType.Pipe => mknodat(Cursor.Fd, name, 0x1000, 0),
            _ => mknodat(Cursor.Fd, name, entry.Type == TarType.BlockDevice ? 0x6000 : 0x2000, device),
        };
    }

    private int Link(string target, byte[] name)
    {
        (string directory, string targetName) = Split(target);
        if (set.FindRoot(target) != Cursor.Root || set.IsBoundary(target))
        {
            throw Mounted(target);
        }

        int errno;
        using (var source = new DirectoryCursor(Cursor.Root))
        {
            Array.ForEach(GetNamesBelow(source.Path, directory), next => Enter(source, next, isCreating: false));
            var file = new FileHandle(source.Fd, RawPath.ToName(targetName));
            FileStatus before = FileStatus.Of(file.Fd, file.Name) is { IsMountPoint: false } found
                ? found
                : throw TarFormat.Invalid($"it has a link to {RawPath.Quote(target)}, which it doesn't contain");
            TarEntry original = TarEntry.Describe(target, before, before.IsLink ? TarType.SymbolicLink : TarType.File);
            original.Attributes = file.ReadAttributes(target);
            errno = linkat(file.Fd, file.Name!, Cursor.Fd, name, 0) < 0 ? Errno : 0;

            // gVisor gives a file to whoever links it.
            if (errno == 0 && !new FileHandle(Cursor.Fd, name).HasOwnerAndMode(original))
            {
                new FileHandle(Cursor.Fd, name).Apply(original);
                file.Apply(original);
            }
        }

        System.Runtime.InteropServices.Marshal.SetLastPInvokeError(errno);
        return errno == 0 ? 0 : -1;
    }

    private IEnumerable<Pause> WriteContent(TarEntry entry, Descriptor? file)
    {
        long end = 0;
        foreach ((long offset, long length) in entry.Extents)
        {
            for (long done = 0; done < length; )
            {
                ReadOnlyMemory<byte> bytes = _tar.Take(length - done);
                Write(file!, bytes.Span, offset + done, entry.Path);
                done += bytes.Length;
                end = offset + done;
                if (bytes.IsEmpty)
                {
                    yield return default;
                }
            }
        }

        if (end < entry.Length)
        {
            RawPath.Check(ftruncate(file!.Fd, entry.Length), "write", entry.Path);
        }
    }

    private IEnumerable<Pause> UpdateDirectory(TarEntry entry, SetRoot root)
    {
        MoveTo(entry.Path, root);
        new FileHandle(Cursor.Fd).Apply(entry);
        Cursor.SetTimeOnLeaving(entry.ModifiedAt);
        return entry.Names is { } names ? KeepOnly(names) : [];
    }

    // A directory that has no entry in this archive keeps its time.
    private void MoveTo(string directory, SetRoot root)
    {
        if (_cursor?.Root != root)
        {
            _cursor?.Close();
            _cursor = new DirectoryCursor(root);
            Cursor.SetTimeOnLeaving(Cursor.Status.ModifiedAt);
        }

        while (!RawPath.IsWithin(directory, Cursor.Path))
        {
            _ = Cursor.Leave();
        }

        foreach (string name in GetNamesBelow(Cursor.Path, directory))
        {
            Enter(Cursor, name, isCreating: true);
            Cursor.SetTimeOnLeaving(Cursor.Status.ModifiedAt);
        }
    }

    private void Enter(DirectoryCursor cursor, string name, bool isCreating)
    {
        const int defaultMode = 0b111_101_101;
        string path = RawPath.Join(cursor.Path, name);
        if (set.IsBoundary(path))
        {
            throw Mounted(path);
        }

        if (!cursor.TryEnter(name))
        {
            if (Errno is ENOTDIR or ELOOP)
            {
                throw TarFormat.Invalid($"it has a path through {RawPath.Quote(path)}, which is a link or a file");
            }

            if (Errno != ENOENT || !isCreating || mkdirat(cursor.Fd, RawPath.ToName(name), defaultMode) < 0 || !cursor.TryEnter(name))
            {
                throw RawPath.Failed("open", path);
            }

            // The archive has no entry for it, and the guest's own user must not own anything.
            _ = fchownat(cursor.Fd, [0], 0, 0, AT_EMPTY_PATH);
        }

        if (cursor.Status.IsMountPoint)
        {
            throw Mounted(path);
        }
    }

    private IEnumerable<Pause> KeepOnly(ReadOnlyMemory<byte> names)
    {
        var kept = new FileIndex();
        while (!names.IsEmpty)
        {
            bool isKept = names.Span[0] == NameList.Kept;
            long key = FileIndex.Hash(NameList.Take(ref names));
            if (isKept)
            {
                kept.Add(key);
            }
        }

        RawPath.Check(lseek(Cursor.Fd, 0, 0), "list", Cursor.Path);
        for (ReadOnlyMemory<byte> present = NameList.Read(Cursor); !present.IsEmpty; )
        {
            byte[] name = NameList.Take(ref present);
            foreach (Pause pause in kept.Contains(FileIndex.Hash(name)) ? [] : Delete(RawPath.From(name.AsSpan(..^1))))
            {
                yield return pause;
            }

            if (EventLoop.ShouldYield())
            {
                yield return default;
            }
        }
    }

    // Leaves mount points, and the directories that lead to them.
    private IEnumerable<Pause> Delete(string text)
    {
        byte[] name = RawPath.ToName(text);
        string path = RawPath.Join(Cursor.Path, text);
        if (set.IsBoundary(path) || unlinkat(Cursor.Fd, name, 0) == 0)
        {
            yield break;
        }

        RawPath.Check(Errno == EISDIR ? 0 : -1, "delete", path);
        Enter(Cursor, text, isCreating: false);
        foreach (SetItem item in set.Walk(Cursor))
        {
            if (item.Handle.Name is not null)
            {
                Unlink(item.Handle, item.Path, item.IsLeaving);
            }

            if (EventLoop.ShouldYield())
            {
                yield return default;
            }
        }

        _ = Cursor.Leave();
        Unlink(new FileHandle(Cursor.Fd, name), path, isDirectory: true);
    }

    private void Unlink(FileHandle item, string path, bool isDirectory)
    {
        if (!isDirectory || !set.HasBoundaryWithin(path))
        {
            RawPath.Check(unlinkat(item.Fd, item.Name!, isDirectory ? AT_REMOVEDIR : 0), "delete", path);
        }
    }
}
