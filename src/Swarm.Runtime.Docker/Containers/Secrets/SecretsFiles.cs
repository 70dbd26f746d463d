// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Docker.Secrets;

/// <summary>
/// Stores secrets and configs of containers as files on this host. Each task has its own directory below a directory that only its owner
/// can enter. Engines on this host mount the single files into containers. The files are in memory if the system supports it. Thread-safe
/// for different tasks.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class SecretsFiles
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const int WriteAndEnter = 3;

    // The lock prevents the deletion of an empty directory between its creation and its first file.
    private static readonly Lock CreationLock = new();

    /// <summary>Finds a directory in memory for a node on this host. Returns null if there is none.</summary>
    /// <param name="nodeKey">A key that is unique on this host, for example the node id. It can contain letters, digits, '-' and
    /// '_'.</param>
    public static string? FindMemory(string nodeKey) =>
        new[] { "/run", "/dev/shm" }
            .Where(static root => LibC.FileSystemType(root) == Linux.TMPFS_MAGIC && LibC.access(root, WriteAndEnter) == 0)
            .Select(root => DependencyPlanner.DirectoryOf(root, $"swarm-docker-{LibC.geteuid()}-{nodeKey}"))
            .FirstOrDefault();

    /// <summary>Writes the files of a task. Deletes old files first. Does nothing if the list is empty.</summary>
    /// <exception cref="TaskControllerException">The files cannot be written. Examples: the directory belongs to another user, or the disk
    /// is full. No files of the task remain.</exception>
    /// <param name="root">The directory of the node.</param>
    /// <param name="taskId">The id of the task.</param>
    /// <param name="files">The files to write.</param>
    /// <param name="above">A parent directory that must also belong to this user. Null for none.</param>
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

    /// <summary>Deletes the files of a task. Also succeeds if there are none.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public static void Delete(string root, string taskId)
    {
        _ = DependencyPlanner.DirectoryOf(root, taskId);
        try
        {
            using DirectoryHandle? own = FindOwn(root);
            own?.Delete(taskId);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"cannot delete the secrets and configs of task {taskId} from {root}: {ReasonOf(e)}", e);
        }
    }

    /// <summary>Deletes the files of all old tasks, and the directory itself if it is empty. Other files are kept.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public static void DeleteUnknown(string root, Func<string, bool> isKnown)
    {
        try
        {
            using DirectoryHandle? own = FindOwn(root);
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
                CreateOwn(above).Dispose();
            }

            own = CreateOwn(root);
            own.Delete(taskId);
            return own.CreateDirectory(taskId, OwnerOnly);
        }
    }

    // Root in the container can read all files. So if this program does not run as root, files for root keep their current owner.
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

    // Ignores errors, because the first error is reported.
    private static void Discard(DirectoryHandle? own, string taskId)
    {
        try
        {
            own?.Delete(taskId);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory cannot be deleted.
        }
    }

    private static string ReasonOf(Exception e)
    {
        return e is IOException { HResult: Linux.ENOSPC } ? "no space left" : e.Message;
    }

    // Every user can write to the parent directory, so another user may have created this path. Only a directory that belongs to this user,
    // and that no other user can write to, is used.
    private static DirectoryHandle CreateOwn(string root)
    {
        if (!Directory.Exists(root))
        {
            Directory.CreateDirectory(root, OwnerOnly);
        }

        try
        {
            return DirectoryHandle.OpenOwn(root, OwnerOnly);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new TaskControllerException(
                $"cannot store secrets in {root}: it belongs to another user, or other users can write to it",
                e
            );
        }
    }

    // A directory of another user contains no files of this program.
    private static DirectoryHandle? FindOwn(string root)
    {
        try
        {
            return Directory.Exists(root) ? DirectoryHandle.OpenOwn(root, OwnerOnly) : null;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }
}
