// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>The in-memory files of a fake container, with its volumes. Thread-safe.</summary>
internal sealed class FakeFileSystem(string workingDirectory, FakeFiles own, IReadOnlyList<FakeMount> mounts)
{
    private const UnixFileMode DefaultFileMode = (UnixFileMode)0b110_100_100;
    private const UnixFileMode DirectoryMode = (UnixFileMode)0b111_101_101;

    private readonly MountedDictionary<TaskFile> _metadata = Combine(own, mounts, static files => files.Metadata);

    public MountedDictionary<byte[]> Contents { get; } = Combine(own, mounts, static files => files.Contents);

    /// <summary>Gets the files that are not in a named volume.</summary>
    public FakeFiles Own => own;

    public void AddLink(string path) => _metadata[Resolve(path)] = new TaskFile(path) { Kind = TaskFileKind.Other };

    public async Task WriteAsync(TaskFile file, CancellationToken cancellationToken)
    {
        string path = ResolveWithoutLinks(file.Path);
        string action = $"write '{file.Path}'";
        Require(!GetParents(path).Any(Contents.ContainsKey), action, "its parent is not a directory");
        if (file.Kind == TaskFileKind.Directory)
        {
            Require(!Contents.ContainsKey(path), action, "it is not a directory");
        }
        else
        {
            Require(file.Path.Split('/')[^1] is not ("" or ".") && !IsDirectory(path), action, "the path names a directory");
        }

        bool keepsMode = file.Mode == DefaultFileMode && Contents.ContainsKey(path);
        UnixFileMode mode = keepsMode ? Describe(path, "").Mode : file.Mode;

        // As in a real sandbox, an interrupted transfer changes nothing.
        using var content = new MemoryStream();
        await file.Content.CopyToAsync(content, cancellationToken);
        _metadata[path] = new TaskFile(path)
        {
            Kind = file.Kind,
            Mode = mode,
            ModifiedAt = file.ModifiedAt,
            LinkTarget = file.LinkTarget,
        };
        if (file.Kind == TaskFileKind.File)
        {
            Contents[path] = content.ToArray();
        }
        else
        {
            Contents.Remove(path);
        }
    }

    public IEnumerable<TaskFile> Read(string path)
    {
        string root = ResolveWithoutLinks(path);
        string[] paths = [.. GetTree(root).Order(StringComparer.Ordinal)];
        return paths.Length > 0
            ? paths.Select(item => Describe(item, item[root.Length..].TrimStart('/')))
            : throw new SwarmException(SwarmErrorCode.NotFound, $"'{path}' does not exist in the container");
    }

    public void Move(string path, string newPath)
    {
        string from = ResolveWithoutLinks(path);
        string to = ResolveWithoutLinks(newPath);
        List<TaskFile> files = [.. Read(path)];
        string action = $"move '{path}' to '{newPath}'";
        Require(from.Length > 0, action, "it is the root directory");
        if (from == to)
        {
            return;
        }

        Require(!GetParents(to).Any(Contents.ContainsKey), action, "the new parent is not a directory");
        if (files[0].Kind == TaskFileKind.Directory)
        {
            Require(!GetParents(to).Contains(from), action, "a directory cannot be moved into itself");
            Require(GetTree(to).Count() == (IsDirectory(to) ? 1 : 0), action, "the new path exists, and is not an empty directory");
        }
        else
        {
            Require(!IsDirectory(to), action, "the new path is a directory");
        }

        KeepParent(from);
        Contents.Remove(to);
        foreach (TaskFile file in files)
        {
            string suffix = file.Path.Length == 0 ? "" : $"/{file.Path}";
            _metadata.Remove(from + suffix);
            _metadata[to + suffix] = file;
            if (Contents.Remove(from + suffix, out byte[]? content))
            {
                Contents[to + suffix] = content;
            }
        }
    }

    public void Delete(string path, bool recursive)
    {
        string root = ResolveWithoutLinks(path);
        Require(root.Length > 0, $"delete '{path}'", "it is the root directory");
        List<string> paths = [.. Read(path).Select(file => file.Path.Length == 0 ? root : $"{root}/{file.Path}")];
        if (paths.Count > 1 && !recursive)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot delete '{path}': directory not empty");
        }

        KeepParent(root);
        foreach (string item in paths)
        {
            Contents.Remove(item);
            _metadata.Remove(item);
        }
    }

    private static MountedDictionary<T> Combine<T>(
        FakeFiles root,
        IEnumerable<FakeMount> volumes,
        Func<FakeFiles, ConcurrentDictionary<string, T>> select
    ) => new([.. volumes.OrderByDescending(static m => m.Target.Length).Select(m => (m.Target, select(m.Files))), ("", select(root))]);

    private static IEnumerable<string> GetParents(string path) =>
        Enumerable.Range(0, path.Length).Where(at => path[at] == '/').Select(at => path[..at]);

    private static void Require(bool condition, string action, string reason)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot {action} because {reason}");
        }
    }

    // A directory may be only implied by its contents.
    private void KeepParent(string path) =>
        _metadata.TryAdd(path[..path.LastIndexOf('/')], new TaskFile("") { Kind = TaskFileKind.Directory, Mode = DirectoryMode });

    private IEnumerable<string> GetTree(string root) =>
        Contents
            .Keys.Concat(_metadata.Where(static entry => entry.Value.Kind != TaskFileKind.File).Select(static entry => entry.Key))
            .Concat(mounts.Select(static mount => mount.Target))
            .Append(Resolve("."))
            .SelectMany(static item => GetParents(item).Append(item))
            .Where(item => item == root || item.StartsWith($"{root}/", StringComparison.Ordinal))
            .Distinct();

    private bool IsDirectory(string path) => Describe(path, "").Kind == TaskFileKind.Directory && GetTree(path).Any();

    /// <summary>Gets the absolute path without a trailing slash, so the root is empty.</summary>
    private string Resolve(string path)
    {
        string[] names = (path.StartsWith('/') ? path : $"{workingDirectory}/{path}").Split('/');
        return names.Contains("..")
            ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the path '{path}' must not contain '..'")
            : string.Concat(names.Where(static name => name is not ("" or ".")).Select(static name => $"/{name}"));
    }

    private string ResolveWithoutLinks(string path)
    {
        string resolved = Resolve(path);
        return GetParents(resolved).Any(parent => _metadata.GetValueOrDefault(parent)?.Kind == TaskFileKind.Other)
            ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{path}' passes through a symbolic link")
            : resolved;
    }

    private TaskFile Describe(string path, string name)
    {
        TaskFile? metadata = _metadata.GetValueOrDefault(path);
        if (!Contents.TryGetValue(path, out byte[]? content))
        {
            return new TaskFile(name)
            {
                Kind = metadata?.Kind ?? TaskFileKind.Directory,
                Mode = metadata?.Mode ?? DirectoryMode,
                LinkTarget = metadata?.LinkTarget,
            };
        }

        metadata ??= new TaskFile(path);
        return new TaskFile(name)
        {
            Content = new MemoryStream(content),
            Length = content.Length,
            Mode = metadata.Mode,
            ModifiedAt = metadata.ModifiedAt,
        };
    }
}
