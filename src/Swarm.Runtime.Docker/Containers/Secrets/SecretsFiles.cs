// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Docker.Secrets;

/// <summary>
/// Stores secrets and configs as host files, in memory where possible, for a local engine to mount individually. Each task gets a
/// subdirectory of an owner-only directory. Thread-safe across different tasks.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class SecretsFiles
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const int WriteAndExecute = 3;

    // Keeps cleanup from deleting a newly created directory while it is still empty.
    private static readonly Lock CreationLock = new();

    /// <summary>Gets a tmpfs-backed directory path for a node, or null if none is available.</summary>
    /// <param name="nodeKey">A key that is unique on this host, such as the node ID. It can contain letters, digits, '-' and '_'.</param>
    public static string? FindTmpfsDirectory(string nodeKey) =>
        new[] { "/run", "/dev/shm" }
            .Where(static root => LibC.FileSystemType(root) == Linux.TMPFS_MAGIC && LibC.access(root, WriteAndExecute) == 0)
            .Select(root => DependencyPlanner.DirectoryOf(root, $"swarm-docker-{LibC.geteuid()}-{nodeKey}"))
            .FirstOrDefault();

    /// <summary>Writes a task's files, deleting any previous ones first. Does nothing if the list is empty.</summary>
    /// <exception cref="TaskControllerException">
    /// The files cannot be written, for example because another user owns the directory or the disk is full. Any files already written are
    /// deleted.
    /// </exception>
    /// <param name="root">The node's secrets directory.</param>
    /// <param name="taskId">The task ID.</param>
    /// <param name="files">The files to write.</param>
    /// <param name="above">An optional parent directory that must also be owned by the current user.</param>
    public static void Write(string root, string taskId, IReadOnlyList<DependencyFile> files, string? above = null)
    {
        if (files.Count == 0)
        {
            return;
        }

        _ = DependencyPlanner.DirectoryOf(root, taskId);
        DirectoryHandle? own = null;
        try
        {
            using DirectoryHandle directory = Create(root, taskId, above, out own);
            foreach (DependencyFile file in files)
            {
                Write(directory, file);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TaskControllerException)
        {
            Discard(own, taskId);
            throw e as TaskControllerException
                ?? new TaskControllerException($"cannot write the secrets and configs of task {taskId} to {root}: {ReasonOf(e)}", e);
        }
        finally
        {
            own?.Dispose();
        }
    }

    /// <summary>Deletes a task's files, if any.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public static void Delete(string root, string taskId)
    {
        _ = DependencyPlanner.DirectoryOf(root, taskId);
        try
        {
            using DirectoryHandle? own = FindPrivateDirectory(root);
            own?.Delete(taskId);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"cannot delete the secrets and configs of task {taskId} from {root}: {ReasonOf(e)}", e);
        }
    }

    /// <summary>Deletes the directories of unknown tasks, then the root directory if it is empty. Unrelated files are kept.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public static void DeleteUnknown(string root, Func<string, bool> isKnown)
    {
        try
        {
            using DirectoryHandle? own = FindPrivateDirectory(root);
            if (own is null)
            {
                return;
            }

            foreach (string name in Directory.GetDirectories(root).Select(static path => Path.GetFileName(path)))
            {
                if (DependencyPlanner.IsName(name) && FileStatus.Get(Path.Combine(root, name)).Kind == FileKind.Directory && !isKnown(name))
                {
                    own.Delete(name);
                }
            }

            lock (CreationLock)
            {
                if (!Directory.EnumerateFileSystemEntries(root).Any())
                {
                    Directory.Delete(root);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"cannot delete old secrets and configs from {root}: {ReasonOf(e)}", e);
        }
    }

    private static DirectoryHandle Create(string root, string taskId, string? above, out DirectoryHandle own)
    {
        lock (CreationLock)
        {
            if (above is not null)
            {
                CreatePrivateDirectory(above).Dispose();
            }

            own = CreatePrivateDirectory(root);
            own.Delete(taskId);
            return own.CreateDirectory(taskId, OwnerOnly);
        }
    }

    // When running unprivileged, skip changing the owner to root. The container's root user can read the file anyway.
    private static void Write(DirectoryHandle directory, DependencyFile file)
    {
        uint? user = LibC.IsRoot || file.User != 0 ? file.User : null;
        uint? group = LibC.IsRoot || file.Group != 0 ? file.Group : null;
        try
        {
            directory.CreateFile(Path.GetFileName(file.HostPath!), file.Data.Span, file.Mode, user, group);
        }
        catch (IOException e) when (e.HResult == Linux.EPERM)
        {
            throw new TaskControllerException(
                $"cannot set the owner of the file for {file.Target} to user {file.User}, group {file.Group}. Run the node as root.",
                e
            );
        }
    }

    // Best-effort cleanup after a failed write.
    private static void Discard(DirectoryHandle? own, string taskId)
    {
        try
        {
            own?.Delete(taskId);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Do not mask the original error.
        }
    }

    private static string ReasonOf(Exception e)
    {
        return e is IOException { HResult: Linux.ENOSPC } ? "no space left" : e.Message;
    }

    // The parent may be world-writable, so another user could have created this path. Require a directory that we own and that no other
    // user can write to.
    private static DirectoryHandle CreatePrivateDirectory(string root)
    {
        if (!Directory.Exists(root))
        {
            Directory.CreateDirectory(root, OwnerOnly);
        }

        try
        {
            return DirectoryHandle.OpenPrivate(root, OwnerOnly);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new TaskControllerException(
                $"cannot store secrets in {root}: it belongs to another user, or other users can write to it",
                e
            );
        }
    }

    // A directory owned by another user cannot contain our files.
    private static DirectoryHandle? FindPrivateDirectory(string root)
    {
        try
        {
            return Directory.Exists(root) ? DirectoryHandle.OpenPrivate(root, OwnerOnly) : null;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }
}
