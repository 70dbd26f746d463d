// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>A position in a tree of any depth. It moves one name at a time, and never follows a link.</summary>
internal sealed class DirectoryCursor : IDisposable
{
    // Deeper directories are closed on the way down, and found again through "..".
    private const int MaxOpenLevels = 64;

    private readonly List<Level> _levels = [];

    public DirectoryCursor(SetRoot root)
    {
        Root = root;
        Path = root.Path;
        Push(Descriptor.Open(root.Directory.Fd, ToNative("."), O_DIRECTORY) ?? throw RawPath.Failed("open", Path));
    }

    public SetRoot Root { get; }

    /// <summary>Gets the current directory's raw path within its set.</summary>
    public string Path { get; private set; }

    public int Fd => _levels[^1].Directory.Fd;

    /// <summary>Gets the current directory's status when it was entered.</summary>
    public FileStatus Status => _levels[^1].Status;

    /// <summary>Sets the current directory's modification time once it is left, since each change to its names would reset it.</summary>
    public void SetTimeOnLeaving(FileTime time) => _levels[^1].Time = time;

    /// <summary>Enters a directory, or returns false and leaves the reason in <see cref="Errno"/>.</summary>
    public bool TryEnter(string name)
    {
        if (Descriptor.Open(Fd, RawPath.ToName(name), O_DIRECTORY | O_NOFOLLOW) is not { } directory)
        {
            return false;
        }

        if (_levels.Count > MaxOpenLevels)
        {
            _levels[^1].Directory.Dispose();
        }

        Path = RawPath.Join(Path, name);
        Push(directory);
        return true;
    }

    /// <summary>Goes up one level, and returns the name of the directory that it has left.</summary>
    public string Leave()
    {
        Level level = _levels[^1];
        Level parent = _levels[^2];
        if (parent.Directory.Fd < 0)
        {
            parent.Directory = Descriptor.Open(Fd, ToNative(".."), O_DIRECTORY) ?? throw RawPath.Failed("leave", Path);
            if (FileStatus.Of(parent.Directory.Fd)?.Inode != parent.Status.Inode)
            {
                throw new GuestException(GuestError.Aborted, $"{RawPath.Quote(Path)} was moved while it was being read. Try again");
            }
        }

        RawPath.Check(level.SetTime(), "set the time of", Path);
        level.Directory.Dispose();
        _levels.RemoveAt(_levels.Count - 1);
        string name = Path[(Path.LastIndexOf('/') + 1)..];
        Path = Path[..parent.PathLength];
        return name;
    }

    /// <summary>Leaves every directory. Unlike disposal, this reports failures.</summary>
    public void Close()
    {
        while (_levels.Count > 1)
        {
            _ = Leave();
        }

        RawPath.Check(_levels[0].SetTime(), "set the time of", Path);
        _levels[0].Directory.Dispose();
    }

    public void Dispose()
    {
        foreach (Level level in _levels)
        {
            _ = level.SetTime();
            level.Directory.Dispose();
        }
    }

    private void Push(Descriptor directory)
    {
        var level = new Level { Directory = directory, PathLength = Path.Length };
        _levels.Add(level);
        level.Status = FileStatus.Of(directory.Fd) ?? throw RawPath.Failed("read", Path);
    }

    private sealed class Level
    {
        public required Descriptor Directory { get; set; }

        public required int PathLength { get; init; }

        public FileStatus Status { get; set; }

        public FileTime? Time { get; set; }

        public int SetTime() => Directory.Fd >= 0 && Time is { } time ? new FileHandle(Directory.Fd).SetTime(time) : 0;
    }
}
