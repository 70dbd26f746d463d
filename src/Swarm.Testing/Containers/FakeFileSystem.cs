// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>The in-memory files of a fake container. Thread-safe.</summary>
internal sealed class FakeFileSystem(string workingDirectory)
{
    private const UnixFileMode DirectoryMode = (UnixFileMode)0b111_101_101;

    // Modes, empty directories and links, which Contents cannot express.
    private readonly ConcurrentDictionary<string, TaskFile> _metadata = new(StringComparer.Ordinal);

    public ConcurrentDictionary<string, byte[]> Contents { get; } = new(StringComparer.Ordinal);

    public void AddLink(string path) => _metadata[Resolve(path)] = new TaskFile(path) { Kind = TaskFileKind.Other };

    public async Task WriteAsync(TaskFile file, CancellationToken cancellationToken)
    {
        string path = ResolveWithoutLinks(file.Path);
        if (GetParents(path).Any(Contents.ContainsKey))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot write '{file.Path}' because its parent is not a directory");
        }

        _metadata[path] = new TaskFile(path)
        {
            Kind = file.Kind,
            Mode = file.Mode,
            ModifiedAt = file.ModifiedAt,
        };
        if (file.Kind == TaskFileKind.File)
        {
            // As on a real disk, an interrupted transfer leaves an incomplete file.
            Contents[path] = [];
            using var content = new MemoryStream();
            await file.Content.CopyToAsync(content, cancellationToken);
            Contents[path] = content.ToArray();
        }
    }

    public IEnumerable<TaskFile> Read(string path)
    {
        string root = ResolveWithoutLinks(path);
        string[] paths =
        [
            .. Contents
                .Keys.Concat(_metadata.Where(static entry => entry.Value.Kind != TaskFileKind.File).Select(static entry => entry.Key))
                .Append(Resolve("."))
                .SelectMany(static item => GetParents(item).Append(item))
                .Where(item => item == root || item.StartsWith($"{root}/", StringComparison.Ordinal))
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
        return paths.Length > 0
            ? paths.Select(item => Describe(item, item[root.Length..].TrimStart('/')))
            : throw new SwarmException(SwarmErrorCode.NotFound, $"'{path}' does not exist in the container");
    }

    public void Move(string path, string newPath)
    {
        string from = ResolveWithoutLinks(path);
        string to = ResolveWithoutLinks(newPath);
        foreach (TaskFile file in Read(path).ToList())
        {
            string suffix = file.Path.Length == 0 ? "" : $"/{file.Path}";
            _metadata.TryRemove(from + suffix, out _);
            _metadata[to + suffix] = file;
            if (Contents.TryRemove(from + suffix, out byte[]? content))
            {
                Contents[to + suffix] = content;
            }
        }
    }

    public void Delete(string path, bool recursive)
    {
        string root = ResolveWithoutLinks(path);
        List<string> paths = [.. Read(path).Select(file => file.Path.Length == 0 ? root : $"{root}/{file.Path}")];
        if (paths.Count > 1 && !recursive)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot delete '{path}': directory not empty");
        }

        // The parent may have been only implied.
        _metadata.TryAdd(
            root[..Math.Max(0, root.LastIndexOf('/'))],
            new TaskFile("") { Kind = TaskFileKind.Directory, Mode = DirectoryMode }
        );
        foreach (string item in paths)
        {
            Contents.TryRemove(item, out _);
            _metadata.TryRemove(item, out _);
        }
    }

    private static IEnumerable<string> GetParents(string path) =>
        Enumerable.Range(0, path.Length).Where(at => path[at] == '/').Select(at => path[..at]);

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
            return new TaskFile(name) { Kind = metadata?.Kind ?? TaskFileKind.Directory, Mode = metadata?.Mode ?? DirectoryMode };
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
