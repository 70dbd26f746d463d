// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Saves downloaded files below a local path. Their names are untrusted, and links are never followed. Not thread-safe.</summary>
internal sealed class LocalTree(string root)
{
    public const long DefaultMaxBytes = 1L << 30;

    private const int MinItemBytes = 4096;
    private const int MaxDepth = 256;
    private const int MaxRememberedDirectories = 1024;
    private const int MaxSkippedCharacters = 8_000_000;
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));

    // Remembering the directories that were checked recently keeps the cost of a deep tree linear.
    private readonly HashSet<string> _directories = new(StringComparer.Ordinal);

    /// <summary>Gets how many directories were created only because an item's path named them. One item can imply hundreds.</summary>
    public int ImpliedDirectories { get; private set; }

    /// <summary>Saves a whole download, and returns the paths that were skipped.</summary>
    public async Task<IReadOnlyDictionary<string, string>> SaveAllAsync(
        string path,
        IAsyncEnumerable<TaskFile> files,
        long maxBytes,
        CancellationToken cancellationToken
    )
    {
        var skipped = new SortedDictionary<string, string>(StringComparer.Ordinal);
        long left = maxBytes;
        long skippedCharacters = 0;
        long unlisted = 0;
        await foreach (TaskFile file in files)
        {
            left -= Math.Max(file.Length, MinItemBytes);
            if (left < (long)ImpliedDirectories * MinItemBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"'{path}' exceeds the limit of {maxBytes} bytes. Pass a higher maxBytes"
                );
            }

            if (await SaveAsync(file, cancellationToken) is { } reason)
            {
                string name = LocalFiles.Join(path, file.Path);
                skippedCharacters += name.Length + reason.Length;
                if (skippedCharacters <= MaxSkippedCharacters)
                {
                    skipped[name] = reason;
                }
                else
                {
                    skipped[path] = $"{++unlisted} more items below it were skipped, which are too many to list";
                }
            }
        }

        return skipped;
    }

    /// <summary>Saves one item. Returns the reason it was skipped, or null on success.</summary>
    public async Task<string?> SaveAsync(TaskFile file, CancellationToken cancellationToken)
    {
        try
        {
            string? problem = file.Path.AsSpan().Count('/') > MaxDepth ? "it is nested too deeply" : LocalFiles.FindSkipReason(file);
            problem ??= file.Kind == TaskFileKind.Directory ? CreateDirectory(file.Path, isImplied: false) : Prepare(file.Path);
            string target = Path.Join(_root, file.Path);
            if (problem is null && Directory.Exists(target) && file.Kind == TaskFileKind.File)
            {
                problem = "its local path is a directory";
            }
            else if (problem is null && file.Kind == TaskFileKind.File)
            {
                await WriteAsync(file, Path.Join(Path.GetDirectoryName(target), $".{Path.GetRandomFileName()}"), target, cancellationToken);
            }

            return problem;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && file.Path.Length > 0)
        {
            return $"it can't be saved: {e.Message}";
        }
    }

    private static async Task WriteAsync(TaskFile file, string temporary, string target, CancellationToken cancellationToken)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = (file.Mode & LocalFiles.ExecutableMode) | OwnerAccess;
        }

        try
        {
            await using (var output = new FileStream(temporary, options))
            {
                await file.Content.CopyToAsync(output, cancellationToken);
            }

            File.Move(temporary, target, overwrite: true);
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    private string? CreateDirectory(string path, bool isImplied)
    {
        if (_directories.Contains(path))
        {
            return null;
        }

        if (Prepare(path) is { } problem)
        {
            return problem;
        }

        string target = Path.Join(_root, path);
        if (File.Exists(target))
        {
            return "its local path is a file";
        }

        ImpliedDirectories += isImplied && path.Length > 0 && !Directory.Exists(target) ? 1 : 0;
        Directory.CreateDirectory(target);
        if (_directories.Count >= MaxRememberedDirectories)
        {
            _directories.Clear();
        }

        _directories.Add(path);
        return null;
    }

    // Creates an item's parents, and checks its name.
    private string? Prepare(string path)
    {
        const string invalid = "its local path is invalid, or passes through a symbolic link";
        if (path.Length == 0)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_root) ?? _root);
            return new FileInfo(_root).LinkTarget is null ? null : invalid;
        }

        // Backslashes, trailing dots and device names have special meaning on Windows.
        int slash = path.LastIndexOf('/');
        string target = Path.Join(_root, path.Replace('/', Path.DirectorySeparatorChar));
        bool isValid = path.AsSpan(slash + 1).IndexOfAny(Path.GetInvalidFileNameChars()) < 0 && Path.GetFullPath(target) == target;
        if (CreateDirectory(path[..Math.Max(0, slash)], isImplied: true) is { } problem)
        {
            return problem;
        }

        return isValid && new FileInfo(target).LinkTarget is null ? null : invalid;
    }
}
