// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Unicode;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>
/// Reads and writes the container's files with its user's permissions. Paths are opened one name at a time, and links are never followed,
/// so the container can't redirect a transfer.
/// </summary>
#pragma warning disable CA1001 // It lives as long as the guest.
internal sealed class FileOperations
{
    private const int DirectoryMode = 0b111_101_101;
    private const int ModeMask = 0b1_111_111_111;
    private const int ItemsPerStep = 64;

    private static readonly long StartedSeconds = (TimeProvider.System.GetUtcNow() - EventLoop.Now).ToUnixTimeSeconds() - 1;

    private readonly Account _user;
    private readonly Descriptor _root = new(Check(openat(AT_FDCWD, ToNative("/"), O_PATH | O_CLOEXEC), "open the root directory"));
    private readonly string _workingDirectory;

    // An uploaded link is not the image's, and must not redirect the input files that follow it.
    private bool _hasUploadedLinks;

    /// <summary>Creates the working directory if it is missing, for the user to own.</summary>
    public FileOperations(Account user, string workingDirectory, bool isResumed)
    {
        _user = user;
        _workingDirectory = Path.Combine("/", workingDirectory);
        if (isResumed)
        {
            RecreateWorkingDirectory();
        }

        try
        {
            using Descriptor directory = OpenParent($"{_workingDirectory}/", "create", isCreating: !isResumed, isTrusted: true).Parent;

            // The image may reach it through a link.
            _workingDirectory = new FileInfo($"/proc/self/fd/{directory.Fd}").LinkTarget ?? _workingDirectory;
        }
        catch (GuestException) when (isResumed)
        {
            // The sandbox has broken its own directory, which is no reason to deny access to its other files.
        }
    }

    /// <summary>Creates the working directory if code has removed it. Links may be hostile by then, so this acts as the user.</summary>
    public void RecreateWorkingDirectory()
    {
        try
        {
            if (!Directory.Exists(_workingDirectory))
            {
                _user.Run(() => OpenParent($"{_workingDirectory}/", "create", isCreating: true).Parent).Dispose();
            }
        }
        catch (GuestException)
        {
            // Whatever needs the directory reports that it is missing.
        }
    }

    /// <summary>Writes the root file system's changes to the disk.</summary>
    public static void Sync()
    {
        using Descriptor? root = Descriptor.Open(AT_FDCWD, ToNative("/"), O_DIRECTORY);
        _ = Check(syncfs(root?.Fd ?? -1), "sync the file system");
    }

    /// <summary>Adds up the disk space of the files that have changed since the container was created. Holes take no space.</summary>
    public static IEnumerable<Pause> MeasureDisk(long createdAt, Channel channel)
    {
        long since = createdAt > 0 ? createdAt : StartedSeconds;
        long bytes = 0;
        int items = 0;
        byte[] root = ToNative("/");
        foreach (TreeItem item in TreeWalker.Walk(AT_FDCWD, root, int.MaxValue, FileStatus.Of(AT_FDCWD, root)?.Device))
        {
            if (item.IsSkipped)
            {
                // The directory could hide any amount.
                bytes = long.MaxValue;
                break;
            }

            bytes += !item.IsLeaving && item.Status.ChangedSeconds >= since ? item.Status.AllocatedBytes : 0;
            if (++items % ItemsPerStep == 0)
            {
                EventLoop.OnProgress();
                yield return default;
            }
        }

        channel.Result = new Writer().Add(bytes);
    }

    /// <param name="isTrusted">Whether to use the guest's own permissions, and follow links to directories.</param>
    public IEnumerable<Pause> Write(bool isTrusted, Channel channel)
    {
        PendingFile? file = null;
        int links = 0;
        try
        {
            while (true)
            {
                if (!channel.TryTake(out (FrameKind Kind, byte[] Payload) frame))
                {
                    yield return default;
                }
                else if (frame.Kind == FrameKind.Data)
                {
                    file!.Write(frame.Payload);
                }
                else
                {
                    file?.Complete();
                    file?.Dispose();
                    file = null;
                    if (frame.Kind == FrameKind.End)
                    {
                        channel.Result = new Writer().Add(links);
                        yield break;
                    }

                    FileEntry entry = FileEntry.Read(new Reader(frame.Payload));
                    if (entry.LinkPath.Length > 0)
                    {
                        entry = entry with { Path = entry.LinkPath, Kind = EntryKind.Other };
                        links++;
                    }

                    file = isTrusted ? Create(entry, isTrusted) : _user.Run(() => Create(entry, isTrusted));
                    file?.Open();
                    _hasUploadedLinks |= links > 0;
                }
            }
        }
        finally
        {
            file?.Dispose();
        }
    }

    public IEnumerable<Pause> Read(string path, int maxDepth, bool hasContent, Channel channel)
    {
        (Descriptor parent, byte[] name) = _user.Run(() => OpenExisting(path, "read"));
        using Descriptor owned = parent;
        using IEnumerator<TreeItem> items = TreeWalker.Walk(parent.Fd, name, maxDepth).GetEnumerator();
        while (_user.Run(() => OpenNext(items, path, hasContent)) is ({ } entry, var opened))
        {
            using Descriptor? file = opened;
            while (!channel.CanSend)
            {
                yield return default;
            }

            channel.Send(FrameKind.File, entry.Write().Payload);
            for (long left = file is null ? 0 : entry.Length; left > 0; )
            {
                while (!channel.CanSend)
                {
                    yield return default;
                }

                int count = file!.Read(Session.Buffer.AsSpan(0, (int)Math.Min(left, Session.Buffer.Length)));
                if (count <= 0)
                {
                    throw new GuestException(GuestError.Aborted, $"'{Path.Join(path, entry.Path)}' was truncated while it was being read");
                }

                channel.Send(FrameKind.Data, Session.Buffer.AsMemory(0, count));
                left -= count;
            }
        }
    }

    public void Move(string from, string to) =>
        _user.Run(() =>
        {
            (Descriptor source, byte[] sourceName) = OpenExisting(from, "move");
            using Descriptor ownedSource = source;
            string[] above = Split(Path.Combine(_workingDirectory, from));
            string[] below = Split(Path.Combine(_workingDirectory, to));
            if (below.Length > above.Length && below.AsSpan().StartsWith(above))
            {
                throw Invalid("move", from, "the new path is inside it");
            }

            (Descriptor target, byte[] targetName) = OpenParent(to.TrimEnd('/'), "move to", isCreating: true);
            using Descriptor ownedTarget = target;
            return Check(renameat(source.Fd, sourceName, target.Fd, targetName), $"move '{from}' to '{to}'");
        });

    public IEnumerable<Pause> Delete(string path, bool isRecursive)
    {
        (Descriptor parent, byte[] name) = _user.Run(() => OpenExisting(path, "delete"));
        using Descriptor owned = parent;
        if (name[0] == '.' && name.Length == 2)
        {
            throw new GuestException(GuestError.InvalidArgument, "cannot delete the root directory");
        }

        using IEnumerator<TreeItem> items = TreeWalker.Walk(parent.Fd, name, isRecursive ? int.MaxValue : 0).GetEnumerator();
        while (_user.Run(DeleteSome))
        {
            EventLoop.OnProgress();
            yield return default;
        }

        bool DeleteSome()
        {
            for (int i = 0; i < ItemsPerStep; i++)
            {
                if (!items.MoveNext())
                {
                    return false;
                }

                TreeItem item = items.Current;
                bool isDirectory = item.Status.Kind == EntryKind.Directory;
                bool isDue = !isDirectory || !isRecursive || item.IsLeaving || item.IsSkipped;
                if (isDue && unlinkat(item.Parent, item.Name, isDirectory ? AT_REMOVEDIR : 0) < 0 && Errno != ENOENT)
                {
                    string hint = item.IsSkipped ? $", which is unreadable or over {TreeWalker.MaxDepth} levels deep" : "";
                    throw GuestException.FromErrno($"delete '{Path.Join(path, item.Path)}'{hint}", Errno);
                }
            }

            return true;
        }
    }

    // A target that isn't UTF-8 can't be carried.
    private static string ReadLink(TreeItem link)
    {
        Span<byte> target = Session.Buffer.AsSpan(0, (int)Math.Max(0, readlinkat(link.Parent, link.Name, Session.Buffer, 4096)));
        return Utf8.IsValid(target) ? Encoding.UTF8.GetString(target) : "";
    }

    private static (FileEntry? Entry, Descriptor? File) OpenNext(IEnumerator<TreeItem> items, string root, bool hasContent)
    {
        do
        {
            if (!items.MoveNext())
            {
                return default;
            }
        } while (items.Current.IsLeaving);

        TreeItem item = items.Current;
        FileStatus status = item.Status;
        EntryKind kind = item.IsSkipped || !item.HasValidName ? EntryKind.Other : status.Kind;
        Descriptor? file = null;
        bool isGone = false;
        if (kind == EntryKind.File && hasContent)
        {
            // The item may have been replaced since its status was read.
            file = Descriptor.Open(item.Parent, item.Name, O_NOFOLLOW);
            if (file is null && item.Path.Length == 0)
            {
                throw GuestException.FromErrno($"read '{root}'", Errno);
            }

            isGone = file is null && Errno == ENOENT;
            status = FileStatus.Of(file?.Fd ?? -1).GetValueOrDefault();
            kind = status.Kind == EntryKind.File ? EntryKind.File : EntryKind.Other;
        }
        else if (item is { IsSkipped: true, Path.Length: 0 })
        {
            throw GuestException.FromErrno($"read '{root}'", EACCES);
        }

        long modifiedMs = (status.ModifiedSeconds * 1000) + (status.ModifiedNanoseconds / 1_000_000);
        var entry = new FileEntry(item.Path, kind, kind == EntryKind.File ? status.Length : 0, status.Mode & ModeMask, modifiedMs)
        {
            LinkTarget = item.Status.IsLink && item.HasValidName ? ReadLink(item) : "",
            IsUnreadable = kind == EntryKind.Other && item.Status.Kind != EntryKind.Other && !isGone,
        };
        return (entry, file);
    }

    private static GuestException Invalid(string action, string path, string why) =>
        new(GuestError.InvalidArgument, $"cannot {action} '{path}': {why}");

    private PendingFile? Create(FileEntry entry, bool isTrusted)
    {
        bool isDirectory = entry.Kind == EntryKind.Directory;
        const int ownerAccess = 0b111_000_000;
        int mode = (int)entry.Mode & ModeMask;
        string path = isDirectory ? $"{entry.Path}/" : entry.Path;
        (Descriptor parent, byte[] name) = OpenParent(path, "write", true, isTrusted, isDirectory ? mode | ownerAccess : DirectoryMode);
        if (isDirectory)
        {
            parent.Dispose();
            return null;
        }

        return new PendingFile(entry, parent, name, _user, isTrusted);
    }

    private (Descriptor Parent, byte[] Name) OpenExisting(string path, string action)
    {
        string absolute = Path.Combine(_workingDirectory, path);
        (Descriptor parent, byte[] name) = OpenParent("/" + string.Join('/', Split(absolute)), action, isCreating: false);
        if (FileStatus.Of(parent.Fd, name) is null)
        {
            int errno = Errno;
            parent.Dispose();
            throw GuestException.FromErrno($"{action} '{path}'", errno);
        }

        return (parent, name);
    }

    private static string[] Split(string path) => Array.FindAll(path.Split('/'), static name => name is not ("" or "."));

    // A path that ends with a slash is its own parent, with the name ".".
    private (Descriptor Parent, byte[] Name) OpenParent(
        string path,
        string action,
        bool isCreating,
        bool isTrusted = false,
        int lastMode = DirectoryMode
    )
    {
        string[] names = Split(Path.Combine(_workingDirectory, path));
        names = names.Length == 0 || path.EndsWith('/') ? [.. names, "."] : names;
        int flags = O_PATH | O_DIRECTORY | (isTrusted && !_hasUploadedLinks ? 0 : O_NOFOLLOW);
        Descriptor directory = Descriptor.Open(_root.Fd, ToNative("."), flags)
            ?? throw GuestException.FromErrno($"{action} '{path}'", Errno);
        for (int i = 0; i < names.Length - 1; i++)
        {
            using Descriptor parent = directory;
            byte[] name = ToNative(names[i]);
            Descriptor? child = Descriptor.Open(parent.Fd, name, flags);
            if (child is null && isCreating && Errno == ENOENT)
            {
                bool isNew = mkdirat(parent.Fd, name, i == names.Length - 2 ? lastMode : DirectoryMode) == 0;
                if (isNew && isTrusted)
                {
                    _ = fchownat(parent.Fd, name, _user.User, _user.Group, AT_SYMLINK_NOFOLLOW);
                }

                child = isNew || Errno == EEXIST ? Descriptor.Open(parent.Fd, name, flags) : null;
            }

            int errno = Errno;
            if (child is null || TreeWalker.IsInProc(child))
            {
                child?.Dispose();
                string reached = $"'/{string.Join('/', names[..(i + 1)])}'";
                throw (child, FileStatus.Of(parent.Fd, name)?.IsLink) switch
                {
                    (not null, _) => Invalid(action, path, $"{reached} is a virtual file system. Use a command to access it"),
                    (_, true) => Invalid(action, path, $"{reached} is a symbolic link. Use the path that it points to"),
                    _ => GuestException.FromErrno($"{action} '{path}'", errno),
                };
            }

            directory = child;
        }

        return (directory, ToNative(names[^1]));
    }
}
