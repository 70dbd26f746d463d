// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Core;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Copies files into and out of a task's working directory, with no more access than the task's user has. Thread-safe.</summary>
/// <remarks>
/// The agent may be root, and the task can swap any name for a link or a pipe at any time. So each path component is pinned with O_PATH,
/// which neither follows nor opens it, and is then inspected and used only through that descriptor.
/// </remarks>
/// <param name="root">The working directory.</param>
/// <param name="inode">Its expected inode, or 0 if the task cannot replace it.</param>
/// <param name="user">The task's user, or null if it is the agent's.</param>
/// <param name="gate">Keeps the task's other transfers from finding a new directory before it belongs to the user.</param>
internal sealed class WorkingFiles(string root, ulong inode, UserAccount? user, Lock gate)
{
    // Each level of a download holds descriptors open.
    private const int MaxDepth = 128;
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const UnixFileMode DefaultFileMode = (UnixFileMode)0b110_100_100;
    private const UnixFileMode ParentMode = (UnixFileMode)0b111_101_101;

    private static int PinFlags => Linux.O_PATH | ArchitectureConstants.Current.O_NOFOLLOW;

    public async Task WriteAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken)
    {
        await foreach (TaskFile file in files.WithCancellation(cancellationToken))
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                string[] names = Split(file.Path);
                if (file.Kind == TaskFileKind.Directory)
                {
                    using SafeFileHandle directory = Walk(names, (file.Mode & Permissions) | TaskDirectory.Private);
                    _ = RequireDirectory(directory, UnixFileMode.None);
                }
                else
                {
                    Require(
                        (file.Kind == TaskFileKind.File || file.LinkTarget is not null) && names.Length > 0,
                        "it is not a regular file"
                    );
                    Require(Path.GetFileName(file.Path) is not ("" or "."), "the path names a directory");
                    using SafeFileHandle parent = Walk(names[..^1], ParentMode);
                    await ReplaceAsync(parent, names[^1], file, cancellationToken);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                bool isFull = e.HResult is Linux.ENOSPC or Linux.EDQUOT;
                throw Error(isFull ? SwarmErrorCode.ResourceExhausted : SwarmErrorCode.InvalidArgument, $"cannot write '{file.Path}'", e);
            }
        }
    }

    public async IAsyncEnumerable<TaskFile> ReadAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using SafeFileHandle top = await RunAsync(() => Walk(Split(path), create: null));
        using IEnumerator<TaskFile> files = Read(top, location: null, "", depth: 0).GetEnumerator();
        while (await RunAsync(files.MoveNext))
        {
            yield return files.Current;
        }

        async Task<T> RunAsync<T>(Func<T> step)
        {
            try
            {
                return await Task.Run(step, cancellationToken);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw Error(
                    e.HResult == Linux.ENOENT ? SwarmErrorCode.NotFound : SwarmErrorCode.InvalidArgument,
                    $"cannot read '{path}'",
                    e
                );
            }
        }
    }

    // The location names the item below its pinned parent. Only a link's target is read through it, which follows nothing.
    private IEnumerable<TaskFile> Read(SafeFileHandle pinned, string? location, string path, int depth)
    {
        // An entry cannot be pinned if it was just deleted, or if its name is not valid UTF-8.
        FileStatus status = pinned.IsInvalid ? default : FileStatus.Get(pinned);
        bool isFile = status.Kind == FileKind.Regular;
        bool canRead =
            (isFile || (status.Kind == FileKind.Directory && depth < MaxDepth))
            && IsAllowed(status, isFile ? UnixFileMode.OtherRead : UnixFileMode.OtherRead | UnixFileMode.OtherExecute);
        using SafeFileHandle? opened = canRead ? LibC.TryOpen(PathOf(pinned), Linux.O_RDONLY | Linux.O_NONBLOCK) : null;
        if (opened is null || opened.IsInvalid)
        {
            yield return new TaskFile(path)
            {
                Kind = TaskFileKind.Other,
                LinkTarget = status.Kind == FileKind.Link && location is not null ? new FileInfo(location).LinkTarget : null,
                IsUnreadable = isFile || status.Kind == FileKind.Directory || path.Contains('\uFFFD', StringComparison.Ordinal),
            };
            yield break;
        }

        using Stream content = isFile ? new FilePrefixStream(opened, RandomAccess.GetLength(opened)) : Stream.Null;
        yield return new TaskFile(path)
        {
            Kind = isFile ? TaskFileKind.File : TaskFileKind.Directory,
            Length = content.Length,
            Mode = status.Mode & Permissions,
            ModifiedAt = File.GetLastWriteTimeUtc(opened),
            Content = content,
        };
        foreach (string entry in isFile ? [] : Directory.EnumerateFileSystemEntries(PathOf(pinned)))
        {
            using SafeFileHandle child = LibC.TryOpen(entry, PinFlags);
            foreach (TaskFile file in Read(child, entry, Path.Join(path, Path.GetFileName(entry)), depth + 1))
            {
                yield return file;
            }
        }
    }

    // Renaming a new file into place never writes through a link, and a failed upload leaves the old file intact.
    private async Task ReplaceAsync(SafeFileHandle parent, string name, TaskFile file, CancellationToken cancellationToken)
    {
        FileStatus directory = RequireDirectory(parent, UnixFileMode.OtherWrite);
        FileStatus old = FileStatus.Get(PathOf(parent, name));
        Require(old.Kind != FileKind.Directory, "it is a directory");
        bool isProtected = directory.Mode.HasFlag(UnixFileMode.StickyBit) && old.Kind != FileKind.None;
        Require(!isProtected || IsOwner(old) || IsOwner(directory), "it belongs to another user");
        string temporaryName = $".upload-{Guid.NewGuid():N}";
        byte[] temporary = LibC.ToCString(temporaryName);
        try
        {
            if (file.LinkTarget is null)
            {
                await CreateFileAsync(parent, temporary, name, file, old, cancellationToken);
            }
            else
            {
                // The link keeps the agent as its owner, because the task could swap it before the owner is changed.
                File.CreateSymbolicLink(PathOf(parent, temporaryName), file.LinkTarget);
            }

            Check(LibC.renameat2(parent, in temporary[0], parent, in LibC.ToCString(name)[0], 0) == 0, name);
        }
        catch
        {
            _ = LibC.unlinkat(parent, in temporary[0], 0);
            throw;
        }
    }

    private async Task CreateFileAsync(
        SafeFileHandle parent,
        byte[] temporary,
        string name,
        TaskFile file,
        FileStatus old,
        CancellationToken cancellationToken
    )
    {
        using SafeFileHandle created = LibC.TryOpen(parent, temporary, Linux.O_WRONLY | Linux.O_CREAT | Linux.O_EXCL, LibC.OwnerOnly);
        Check(!created.IsInvalid, name);
        await using var target = new FileStream(created, FileAccess.Write, bufferSize: 0);
        await file.Content.CopyToAsync(target, cancellationToken);
        Require(target.Length == file.Length, $"expected {file.Length} bytes, but received {target.Length}");
        if (file.ModifiedAt is { } time)
        {
            File.SetLastWriteTimeUtc(created, time.UtcDateTime);
        }

        bool keepsMode = old.Kind == FileKind.Regular && file.Mode == DefaultFileMode;
        SetModeAndOwner(created, name, (keepsMode ? old.Mode : file.Mode) & Permissions);
    }

    private string[] Split(string path)
    {
        Require(!path.Contains('\0'), "the path contains a NUL character");
        string[] prefix = Path.GetFullPath(root).Split('/', StringSplitOptions.RemoveEmptyEntries);
        string[] names = Path.GetFullPath(path, root).Split('/', StringSplitOptions.RemoveEmptyEntries);
        Require(names.Take(prefix.Length).SequenceEqual(prefix), $"it is outside the working directory {root}. Use a relative path");
        return names[prefix.Length..];
    }

    // Pins the last name. If a mode is given, missing directories are created, and the last one gets that mode.
    private SafeFileHandle Walk(string[] names, UnixFileMode? create)
    {
        using Lock.Scope scope = gate.EnterScope();
        SafeFileHandle current = LibC.TryOpen(root, Linux.O_PATH);
        try
        {
            Check(!current.IsInvalid, root);
            Require(inode == 0 || FileStatus.Get(current).Inode == inode, $"the working directory {root} was replaced");
            for (int i = 0; i < names.Length; i++)
            {
                using SafeFileHandle parent = current;
                _ = RequireDirectory(parent, UnixFileMode.None);
                if (create is { } mode && FileStatus.Get(PathOf(parent, names[i])).Kind == FileKind.None)
                {
                    CreateDirectory(parent, names[i], i == names.Length - 1 ? mode : ParentMode);
                }

                current = LibC.TryOpen(PathOf(parent, names[i]), PinFlags);
                Check(!current.IsInvalid, names[i]);
            }

            return current;
        }
        catch
        {
            current.Dispose();
            throw;
        }
    }

    private void CreateDirectory(SafeFileHandle parent, string name, UnixFileMode mode)
    {
        _ = RequireDirectory(parent, UnixFileMode.OtherWrite);
        if (LibC.mkdirat(parent, in LibC.ToCString(name)[0], (uint)TaskDirectory.Private) != 0)
        {
            Check(Marshal.GetLastPInvokeError() == Linux.EEXIST, name);
            return;
        }

        // The task could rename another user's directory to this name, to become its owner.
        using SafeFileHandle created = LibC.Open(PathOf(parent, name), Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY);
        FileStatus status = FileStatus.Get(created);
        Require(
            IsOwner(status) || (status.User == LibC.geteuid() && !Directory.EnumerateFileSystemEntries(PathOf(created)).Any()),
            $"'{name}' was replaced during the upload"
        );
        SetModeAndOwner(created, name, mode);
    }

    private FileStatus RequireDirectory(SafeFileHandle pinned, UnixFileMode permissions)
    {
        FileStatus status = FileStatus.Get(pinned);
        Require(status.Kind != FileKind.Link, "the path passes through a symbolic link");
        if (status.Kind != FileKind.Directory)
        {
            throw new IOException("a path component is not a directory", Linux.ENOENT);
        }

        Require(IsAllowed(status, permissions | UnixFileMode.OtherExecute), "the task's user does not have permission");
        return status;
    }

    private void SetModeAndOwner(SafeFileHandle file, string name, UnixFileMode mode)
    {
        File.SetUnixFileMode(file, mode);
        Check(user is null || LibC.fchown(file, user.Uid, user.Gid) == 0, name);
    }

    // Without a separate user, the kernel does the checking.
    private bool IsOwner(FileStatus status) => user is null || user.Uid == 0 || status.User == user.Uid;

    private bool IsAllowed(FileStatus status, UnixFileMode permissions) => IsOwner(status) || user!.IsAllowed(status, permissions);

    private static string PathOf(SafeFileHandle pinned, string name = "") =>
        Path.Join(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{pinned.DangerousGetHandle()}"), name);

    private static SwarmException Error(SwarmErrorCode code, string what, Exception cause) => new(code, $"{what}: {cause.Message}", cause);

    private static void Check(bool succeeded, string name)
    {
        if (!succeeded)
        {
            throw LibC.Failure(name);
        }
    }

    private static void Require(bool condition, string reason)
    {
        if (!condition)
        {
            throw new IOException(reason);
        }
    }
}
