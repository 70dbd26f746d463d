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

    /// <summary>Saves a whole download, and returns the links and special files that were skipped.</summary>
    /// <exception cref="IOException">The local disk failed, or a file or directory was not saved.</exception>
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
        long lost = 0;
        string? firstLoss = null;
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
                if (file.Kind != TaskFileKind.Other || file.IsUnreadable)
                {
                    firstLoss ??= $"'{UntrustedText.Sanitize(name)}', because {reason}";
                    lost++;
                }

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

        // A caller that sees no error may well remove the only other copy.
        return lost == 0
            ? skipped
            : throw new IOException($"{lost} of the items in '{path}' could not be saved, starting with {firstLoss}.");
    }

    /// <summary>Saves one item. Returns the reason it was skipped, or null on success.</summary>
    /// <exception cref="IOException">The local disk failed or is full.</exception>
    public async Task<string?> SaveAsync(TaskFile file, CancellationToken cancellationToken)
    {
        string? problem = file.LinkTarget is null ? LocalFiles.FindSkipReason(file) : FindLinkProblem(file);
        if (problem is not null || file.Path.AsSpan().Count('/') > MaxDepth)
        {
            return problem ?? "it is nested too deeply";
        }

        try
        {
            return file.Kind == TaskFileKind.Directory
                ? CreateDirectory(file.Path, isImplied: false)
                : Prepare(file.Path, replacesLink: true) ?? await ReplaceAsync(file, cancellationToken);
        }
        catch (PathTooLongException)
        {
            return "its local path is too long";
        }
    }

    // The application will read these files, so a link must not lead it out of the download. After a name, '..' could, through another link.
    private static string? FindLinkProblem(TaskFile link)
    {
        string[] names = [.. link.LinkTarget!.Split('/').Where(static name => name is not ("" or "."))];
        int up = names.TakeWhile(static name => name == "..").Count();
        bool isInside =
            link.Path.Length > 0
            && !link.LinkTarget.StartsWith('/')
            && up <= link.Path.AsSpan().Count('/')
            && names.Skip(up).All(static name => name != ".." && name.AsSpan().IndexOfAny(Path.GetInvalidFileNameChars()) < 0);
        return isInside
            ? null
            : $"it is a link to '{UntrustedText.Sanitize(UntrustedText.Truncate(link.LinkTarget, 256))}', which may lead outside the download";
    }

    private async Task<string?> ReplaceAsync(TaskFile file, CancellationToken cancellationToken)
    {
        string target = Path.Join(_root, file.Path);
        if (Directory.Exists(target) && new FileInfo(target).LinkTarget is null)
        {
            return "its local path is a directory";
        }

        // Renaming never writes through a link, and a failure leaves the old file intact.
        string temporary = Path.Join(Path.GetDirectoryName(target), $".{Path.GetRandomFileName()}");
        try
        {
            if (file.LinkTarget is null)
            {
                await WriteAsync(file, temporary, cancellationToken);
            }
            else
            {
                File.CreateSymbolicLink(temporary, file.LinkTarget);
            }

            // File.Move refuses a link to a directory.
            if (Directory.Exists(temporary))
            {
                File.Delete(target);
                Directory.Move(temporary, target);
            }
            else
            {
                File.Move(temporary, target, overwrite: true);
            }

            return null;
        }
        catch (IOException) when (file.LinkTarget is not null && OperatingSystem.IsWindows())
        {
            return "it is a link, and this Windows account can't create links";
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    private static async Task WriteAsync(TaskFile file, string path, CancellationToken cancellationToken)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = (file.Mode & LocalFiles.ExecutableMode) | OwnerAccess;
        }

        await using var output = new FileStream(path, options);
        await file.Content.CopyToAsync(output, cancellationToken);
    }

    private string? CreateDirectory(string path, bool isImplied)
    {
        if (_directories.Contains(path))
        {
            return null;
        }

        if (Prepare(path, replacesLink: false) is { } problem)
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
    private string? Prepare(string path, bool replacesLink)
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

        return isValid && (replacesLink || new FileInfo(target).LinkTarget is null) ? null : invalid;
    }
}
