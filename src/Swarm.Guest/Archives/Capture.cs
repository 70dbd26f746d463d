// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Sends the files that an index doesn't have as an archive, along with a new index.</summary>
internal sealed class Capture
{
    // Further holes are sent as zeros, which bounds the memory on both sides.
    private const int MaxExtents = 128 * 1024;

    private readonly FileSet _set;
    private readonly FileIndex _known;
    private readonly Channel _channel;
    private readonly ChannelOutput _output;
    private readonly TarWriter _tar;

    // The first name of each file that has others still to come.
    private readonly Dictionary<(SetRoot, long Device, long Inode), (string Path, uint Left, bool IsSent)> _links = [];

    public Capture(FileSet set, FileIndex known, Channel channel)
    {
        _set = set;
        _known = known;
        _channel = channel;
        _output = new ChannelOutput(channel, FrameKind.Data);
        _tar = new TarWriter(_output);
    }

    /// <param name="isComplete">Whether to send an archive even if it has no entries.</param>
    public IEnumerable<Pause> Run(bool isComplete)
    {
        var index = new IndexWriter(_channel, _set.Spec);
        foreach (SetItem item in _set.Walk())
        {
            if (GetType(item.Status) is not { } type)
            {
                continue;
            }

            bool isChanged = !_known.Contains(index.Add(item));
            string? firstName = type != TarType.Directory && item.Status.Links > 1 ? FindFirstName(item, ref isChanged) : null;
            if (isChanged && type == TarType.File && firstName is null)
            {
                foreach (Pause pause in WriteFile(item))
                {
                    yield return pause;
                }
            }
            else if (isChanged)
            {
                WriteOther(item, firstName is null ? type : TarType.HardLink, firstName);
            }

            while (!_output.IsReady || !index.IsReady || EventLoop.ShouldYield())
            {
                yield return default;
            }
        }

        if (_output.Position > 0 || isComplete)
        {
            _tar.Complete();
        }

        while (!_output.IsReady)
        {
            yield return default;
        }

        foreach (Pause pause in index.Complete())
        {
            yield return pause;
        }
    }

    // Sockets have none. Their servers create them again.
    private static TarType? GetType(FileStatus status) =>
        (status.Mode >> 12) switch
        {
            1 => TarType.Pipe,
            2 => TarType.CharacterDevice,
            4 => TarType.Directory,
            6 => TarType.BlockDevice,
            8 => TarType.File,
            10 => TarType.SymbolicLink,
            _ => null,
        };

    private static GuestException Changed(string path) =>
        new(GuestError.Aborted, $"{RawPath.Quote(path)} was changed while it was being read. Stop whatever writes to it, and try again");

    private static IEnumerable<Extent> FindExtents(int fd, long length)
    {
        const int seekData = 3;
        const int seekHole = 4;
        long offset = 0;
        for (int count = 1; offset < length; count++)
        {
            // Where the file system can't tell, the rest counts as data.
            bool mayHaveHoles = count < MaxExtents && length >= TarFormat.BlockBytes;
            long hole = mayHaveHoles ? lseek(fd, offset, seekHole) : -1;
            hole = hole < offset ? length : Math.Min(hole, length);
            if (hole > offset)
            {
                yield return new Extent(offset, hole - offset);
            }

            long data = hole < length ? lseek(fd, hole, seekData) : length;
            bool endsWithHole = data < 0 && Errno == ENXIO;
            offset = endsWithHole ? length : Math.Max(data, hole);
        }
    }

    // Renaming a directory changes only some of a file's names. A restore replaces the file, so the later ones must be linked again.
    private string? FindFirstName(in SetItem item, ref bool isChanged)
    {
        (SetRoot, long, long) key = (_set.FindRoot(item.Path), item.Status.Device, item.Status.Inode);
        if (!_links.Remove(key, out (string Path, uint Left, bool IsSent) first))
        {
            _links[key] = (item.Path, item.Status.Links - 1, isChanged);
            return null;
        }

        isChanged |= first.IsSent;
        if (first.Left > 1)
        {
            _links[key] = (first.Path, first.Left - 1, isChanged);
        }

        return first.Path;
    }

    private void WriteOther(in SetItem item, TarType type, string? firstName)
    {
        TarEntry entry = TarEntry.Describe(item.Path, item.Status, type);
        entry.LinkTarget = firstName ?? "";
        if (type == TarType.SymbolicLink)
        {
            nint length = readlinkat(item.Handle.Fd, item.Handle.Name!, Session.Buffer, Session.Buffer.Length);
            RawPath.Check(length, "read", item.Path);
            entry.LinkTarget = RawPath.From(Session.Buffer.AsSpan(0, (int)length));
        }

        if (type == TarType.Directory && (_set.IsWorkspace || !_known.IsEmpty))
        {
            entry.Names = item.Names;
        }

        if (type != TarType.HardLink)
        {
            entry.Attributes = item.Handle.ReadAttributes(item.Path);
        }

        _tar.WriteHeader(entry);
    }

    private IEnumerable<Pause> WriteFile(SetItem item)
    {
        using Descriptor file = Descriptor.Open(item.Handle.Fd, item.Handle.Name!, O_NOFOLLOW | O_NOATIME)
            ?? Descriptor.Open(item.Handle.Fd, item.Handle.Name!, O_NOFOLLOW)
            ?? throw RawPath.Failed("read", item.Path);
        TarEntry entry = TarEntry.Describe(item.Path, item.Status, TarType.File);
        entry.Length = item.Status.Length;
        entry.Attributes = new FileHandle(file.Fd).ReadAttributes(item.Path);
        foreach (Extent extent in FindExtents(file.Fd, entry.Length))
        {
            entry.Extents.Add(extent);
            if (EventLoop.ShouldYield())
            {
                yield return default;
            }
        }

        _tar.WriteHeader(entry);
        foreach ((long offset, long length) in entry.Extents)
        {
            for (long done = 0; done < length; done += Copy(file, offset + done, length - done, item.Path))
            {
                while (!_output.IsReady)
                {
                    yield return default;
                }
            }
        }

        _tar.Pad();

        // Freezing stops neither other containers nor a program that arranges for its own SIGCONT.
        if (FileStatus.Of(file.Fd) is not { } after || FileIndex.GetKey(item with { Status = after }) != FileIndex.GetKey(item))
        {
            throw Changed(item.Path);
        }
    }

    private unsafe int Copy(Descriptor file, long offset, long maxCount, string path)
    {
        nint count;
        fixed (byte* target = _output.Free)
        {
            count = pread(file.Fd, target, (nint)Math.Min(maxCount, _output.Free.Length), offset);
        }

        RawPath.Check(count, "read", path);
        _output.Advance(count > 0 ? (int)count : throw Changed(path));
        return (int)count;
    }
}
