// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>One mount of a <see cref="FileSet"/>.</summary>
/// <param name="Path">Its raw path within the set.</param>
internal sealed record SetRoot(string Path, Descriptor Directory);

/// <summary>A step of a walk. Its descriptor is valid until the walk continues.</summary>
/// <param name="Handle">An open directory before its contents, and otherwise an entry of one.</param>
/// <param name="Names">A directory's <see cref="NameList"/>.</param>
/// <param name="IsLeaving">Whether this is a directory's second visit, after its contents.</param>
internal readonly record struct SetItem(FileHandle Handle, string Path, FileStatus Status, ReadOnlyMemory<byte> Names, bool IsLeaving)
{
    /// <summary>Gets whether this is the directory that the walk began with.</summary>
    public bool IsTop { get; init; }

    /// <summary>Gets whether this is the container's root directory.</summary>
    public bool IsRoot { get; init; }
}

/// <summary>The files that a <see cref="FileSetSpec"/> describes. Paths are raw, and relative to its directory.</summary>
internal sealed class FileSet : IDisposable
{
    private const string Temp = "/tmp";

    // A restore can change links, which must not redirect the next one.
    private static readonly Dictionary<string, string> Resolved = [];

    private readonly HashSet<string> _boundaries = [];
    private readonly string _top;

    public FileSet(FileSetSpec spec)
    {
        Spec = spec;
        _top = Resolve(spec.Directory);
        List<string[]> table = MountInfo.Read();
        HashSet<string> mounts = [.. table.ConvertAll(static fields => ToRaw(MountInfo.GetPath(fields)))];
        foreach (string path in (string[])[.. mounts, .. Array.ConvertAll(spec.Excluded, ToRaw)])
        {
            if (path != _top && RawPath.IsWithin(path, _top))
            {
                _boundaries.Add(ToRelative(path));
            }
        }

        try
        {
            AddRoot(_top);
            foreach (string volume in Array.ConvertAll(spec.Volumes, Resolve))
            {
                AddRoot(mounts.Contains(volume) && RawPath.IsWithin(volume, _top) ? volume : throw Moved(volume));
            }

            // gVisor mounts its own /tmp without being asked, so its files are the workspace's like any others.
            string[]? temp = table.FindLast(static fields => MountInfo.GetPath(fields) == Temp);
            if (
                IsWorkspace
                && temp is not null
                && MountInfo.IsOwnMemory(temp)
                && !Array.Exists(spec.Excluded, static path => path.TrimEnd('/') == Temp)
            )
            {
                AddRoot(ToRaw(Temp));
            }
        }
        catch (GuestException)
        {
            Dispose();
            throw;
        }
    }

    public FileSetSpec Spec { get; }

    /// <summary>Gets the set's own directory, and then its volumes.</summary>
    public List<SetRoot> Roots { get; } = [];

    /// <summary>Gets whether archives apply to an image, and not to an empty directory.</summary>
    public bool IsWorkspace => _top.Length == 0;

    /// <summary>Returns whether a path is a mount point or is excluded.</summary>
    public bool IsBoundary(string path) => _boundaries.Contains(path);

    public bool HasBoundaryWithin(string directory) => _boundaries.Any(path => RawPath.IsWithin(path, directory));

    /// <summary>Finds the innermost root that contains a path.</summary>
    public SetRoot FindRoot(string path)
    {
        SetRoot found = Roots[0];
        foreach (SetRoot root in Roots)
        {
            found = root.Path.Length > found.Path.Length && RawPath.IsWithin(path, root.Path) ? root : found;
        }

        return found;
    }

    /// <summary>Yields all files that can differ from the image, with each directory before its contents.</summary>
    public IEnumerable<SetItem> Walk()
    {
        foreach (SetRoot root in Roots)
        {
            if (IsWorkspace && root.Path.Length == 0 && FileSystemStatus.Of(root.Directory).IsReadOnly)
            {
                continue;
            }

            using var cursor = new DirectoryCursor(root);
            foreach (SetItem item in Walk(cursor))
            {
                if (!item.IsLeaving)
                {
                    yield return item;
                }
            }
        }
    }

    /// <summary>Yields the cursor's directory and its descendants, up to the boundaries. The cursor ends where it began.</summary>
    public IEnumerable<SetItem> Walk(DirectoryCursor cursor)
    {
        var outer = new Stack<ReadOnlyMemory<byte>>();
        ReadOnlyMemory<byte> names = NameList.Read(cursor);
        yield return new SetItem(new FileHandle(cursor.Fd), cursor.Path, cursor.Status, names, IsLeaving: false)
        {
            IsTop = true,
            IsRoot = IsWorkspace && cursor.Path.Length == 0,
        };
        while (!names.IsEmpty || outer.Count > 0)
        {
            if (names.IsEmpty)
            {
                string left = cursor.Path;
                FileStatus leftStatus = cursor.Status;
                byte[] leftName = RawPath.ToName(cursor.Leave());
                names = outer.Pop();
                yield return new SetItem(new FileHandle(cursor.Fd, leftName), left, leftStatus, default, IsLeaving: true);
                continue;
            }

            byte[] name = NameList.Take(ref names);
            string text = RawPath.From(name.AsSpan(..^1));
            string path = RawPath.Join(cursor.Path, text);
            if (IsBoundary(path))
            {
                continue;
            }

            FileStatus? status = FileStatus.Of(cursor.Fd, name);
            if (status is { IsMountPoint: true })
            {
                continue;
            }

            if (status is { Kind: not EntryKind.Directory })
            {
                yield return new SetItem(new FileHandle(cursor.Fd, name), path, status.Value, default, IsLeaving: false);
            }
            else if (status is not null && cursor.TryEnter(text))
            {
                outer.Push(names);
                names = NameList.Read(cursor);
                yield return new SetItem(new FileHandle(cursor.Fd), path, cursor.Status, names, IsLeaving: false);
            }
            else if (Errno != ENOENT)
            {
                throw RawPath.Failed("read", path);
            }
        }
    }

    public void Dispose() => Roots.ForEach(static root => root.Directory.Dispose());

    private static string ToRaw(string path) => RawPath.FromText(path.Trim('/'));

    private static string Resolve(string path)
    {
        if (!Resolved.TryGetValue(path, out string? resolved))
        {
            using Descriptor directory = Descriptor.Open(AT_FDCWD, ToNative(path), O_PATH | O_DIRECTORY) ?? throw Moved(ToRaw(path));
            resolved = ToRaw(new FileInfo($"/proc/self/fd/{directory.Fd}").LinkTarget ?? path);
            Resolved[path] = resolved;
        }

        return resolved;
    }

    private static GuestException Moved(string path) =>
        new(
            GuestError.FailedPrecondition,
            $"there is no volume at {RawPath.Quote($"/{path}")}. If a parent directory was renamed, rename it back"
        );

    private string ToRelative(string path) => path[_top.Length..].TrimStart('/');

    private void AddRoot(string path)
    {
        if (Roots.Exists(root => root.Path == ToRelative(path)))
        {
            return;
        }

        Descriptor directory = Descriptor.Open(AT_FDCWD, RawPath.ToName($"/{path}"), O_DIRECTORY | O_NOFOLLOW) ?? throw Moved(path);
        Roots.Add(new SetRoot(ToRelative(path), directory));
    }
}
