// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Writes a task's secrets and configs to files that only the task's user can read, on a tmpfs if one is available.</summary>
internal sealed class DependencyFiles(ProcessExecutorOptions options)
{
    private const UnixFileMode ReadOnlyDirectory = UnixFileMode.UserRead | UnixFileMode.UserExecute;
    private const string SecretsName = "secrets";
    private const string ConfigsName = "configs";

    private readonly Lock _lock = new();
    private readonly string? _base = options.SecretsDirectory;
    private readonly string? _memory = options.SecretsDirectory is null ? FindMemoryFileSystem(options.StateDirectory) : null;

    public string DirectoryOf(TaskDirectory directory) =>
        (_base ?? _memory) is { } path ? Path.Combine(path, Path.GetFileName(directory.Root)) : directory.Dependencies;

    public static string Secrets(string directory) => Path.Combine(directory, SecretsName);

    public static string Configs(string directory) => Path.Combine(directory, ConfigsName);

    /// <summary>Writes a task's files, replacing any existing ones.</summary>
    /// <exception cref="TaskControllerException">
    /// A referenced secret or config is missing on this node, or its name is not a valid file name.
    /// </exception>
    public void Write(string directory, ClusterTask task, ITaskDependencies dependencies, UserAccount? user)
    {
        (string Name, ByteString Data)[] secrets = Name(
            TaskReferences.Secrets(task, dependencies).Select(static s => ((Annotations?)s.Spec.Annotations, s.Spec.Data))
        );
        (string Name, ByteString Data)[] configs = Name(
            TaskReferences.Configs(task, dependencies).Select(static c => ((Annotations?)c.Spec.Annotations, c.Spec.Data))
        );
        Delete(directory);
        using DirectoryHandle own = Create(directory);
        WriteAll(own, SecretsName, secrets, user);
        WriteAll(own, ConfigsName, configs, user);
    }

    public void Delete(string directory)
    {
        DirectoryHandle.DeleteTree(directory);
        lock (_lock)
        {
            if (_memory is not null && Directory.Exists(_memory) && !Directory.EnumerateFileSystemEntries(_memory).Any())
            {
                Directory.Delete(_memory);
            }
        }
    }

    /// <summary>Deletes the files of unknown tasks. Skips a user-configured directory, which other applications may share.</summary>
    public void DeleteUnknown(IReadOnlySet<string> knownTaskIds)
    {
        if (_memory is null || !Directory.Exists(_memory))
        {
            return;
        }

        foreach (string directory in Directory.GetDirectories(_memory).Where(path => !knownTaskIds.Contains(Path.GetFileName(path))))
        {
            Delete(directory);
        }
    }

    // All versions of a secret or config share a file name, so the path is stable across rotations. If a task references several versions,
    // each gets its full versioned name.
    private static (string Name, ByteString Data)[] Name(IEnumerable<(Annotations? Annotations, ByteString Data)> files) =>
        [
            .. files
                .GroupBy(static f => DataVersion.Of(f.Annotations).Name, StringComparer.OrdinalIgnoreCase)
                .SelectMany(static versions =>
                    versions.Count() == 1
                        ? versions.Select(f => (versions.Key, f.Data))
                        : versions.Select(static f => (f.Annotations?.Name ?? "", f.Data))
                ),
        ];

    // The lock keeps Delete from removing the empty tmpfs parent before the task's directory is created in it.
    private DirectoryHandle Create(string directory)
    {
        lock (_lock)
        {
            if (_base is not null)
            {
                TaskDirectory.CreateTraverseOnly(_base);
            }

            using DirectoryHandle parent = _memory is not null
                ? DirectoryHandle.OpenPrivate(_memory, TaskDirectory.TraverseOnly)
                : DirectoryHandle.Open(Path.GetDirectoryName(directory)!);
            return parent.CreateDirectory(Path.GetFileName(directory), TaskDirectory.TraverseOnly);
        }
    }

    private static void WriteAll(DirectoryHandle parent, string kind, (string Name, ByteString Data)[] files, UserAccount? user)
    {
        using DirectoryHandle directory = parent.CreateDirectory(kind, TaskDirectory.Private);
        foreach ((string name, ByteString data) in files)
        {
            if (name.Length == 0 || name is "." or ".." || name.AsSpan().ContainsAny('/', '\0'))
            {
                throw new TaskControllerException($"a secret or config cannot have the file name '{name}'");
            }

            directory.CreateFile(name, data.Span, UnixFileMode.UserRead, user?.Uid, user?.Gid);
        }

        directory.SetMode(ReadOnlyDirectory);
        directory.SetOwner(user?.Uid, user?.Gid);
    }

    // The path is derived from the state directory so that agents on the same machine do not collide.
    private static string? FindMemoryFileSystem(string stateDirectory)
    {
        string digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Path.GetFullPath(stateDirectory))))[..16];
        return new[] { "/run", "/dev/shm" }
            .Where(static root => LibC.FileSystemType(root) == Linux.TMPFS_MAGIC)
            .Select(root => Path.Combine(root, $"swarm-{LibC.geteuid()}-{digest}"))
            .FirstOrDefault(static path => TryCreatePrivate(path) && DeleteIfEmpty(path));
    }

    // The parent may be world-writable, so another user could have created this path. Accept it only if we own it and no one else can write
    // to it.
    private static bool TryCreatePrivate(string path)
    {
        try
        {
            DirectoryHandle.OpenPrivate(path, TaskDirectory.TraverseOnly).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    // The directory is recreated on demand, so an agent with no secrets leaves nothing behind.
    private static bool DeleteIfEmpty(string path)
    {
        if (!Directory.EnumerateFileSystemEntries(path).Any())
        {
            Directory.Delete(path);
        }

        return true;
    }
}
