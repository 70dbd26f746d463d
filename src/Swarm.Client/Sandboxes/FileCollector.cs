// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client;

/// <summary>One attempt to collect a finished run's files, within the caller's limits. Not thread-safe.</summary>
internal sealed class FileCollector(RunResultOptions options)
{
    private const int MaxEntries = 10_000;
    private const int MaxPathCharacters = 4_000_000;

    private long _bytes;
    private int _entries;
    private int _pathCharacters;

    public Dictionary<string, byte[]> Files { get; } = new(StringComparer.Ordinal);

    public Dictionary<string, string> Skipped { get; } = new(StringComparer.Ordinal);

    public static TimeSpan GetTimeout(RunResultOptions options) =>
        TimeSpan.FromSeconds(Math.Min((10 * TimeSpan.SecondsPerMinute) + (options.MaxCollectedBytes >> 20), TimeSpan.SecondsPerDay));

    public static void Check(RunResultOptions options, IEnumerable<string> roots)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(options.MaxCollectedBytes);
        if (
            options.OutputDirectory is not null
            && roots.Distinct().GroupBy(GetLocalName).FirstOrDefault(static group => group.Count() > 1) is { } clash
        )
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{string.Join("' and '", clash)}' would overwrite each other in the output directory. Collect a common parent instead"
            );
        }
    }

    public async Task CollectAsync(string root, IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken)
    {
        LocalTree? tree = options.OutputDirectory is { } directory ? new LocalTree(Path.Join(directory, GetLocalName(root))) : null;
        try
        {
            await foreach (TaskFile file in files)
            {
                string path = LocalFiles.Join(root, file.Path);
                if (FindExceededLimit(file, tree?.ImpliedDirectories ?? 0) is { } limit)
                {
                    // Skipping ahead would still transfer the file, and a sparse one can be terabytes long.
                    Skipped[root] = $"collection stopped at '{path}', which exceeds {limit}";
                    Skipped[path] = $"it exceeds {limit}";
                    return;
                }

                _entries++;
                _pathCharacters += file.Path.Length;
                _bytes += file.Length;
                string? reason = tree is null
                    ? await StoreAsync(path, file, cancellationToken)
                    : await tree.SaveAsync(file, cancellationToken);
                if (reason is not null)
                {
                    Skipped[path] = reason;
                }
            }
        }
        catch (SwarmException e) when (!SandboxSession.IsInterruption(e))
        {
            Skipped[root] = e.Message;
        }
    }

    private static string GetLocalName(string root) => Path.GetFileName(root.TrimEnd('/'));

    private string? FindExceededLimit(TaskFile file, int impliedDirectories) =>
        file switch
        {
            _ when _entries + impliedDirectories >= MaxEntries => $"the limit of {MaxEntries} entries",
            _ when file.Path.Length > MaxPathCharacters - _pathCharacters => $"the limit of {MaxPathCharacters} characters for all paths",
            _ when file.Length > options.MaxCollectedBytes - _bytes => $"RunOptions.MaxCollectedBytes ({options.MaxCollectedBytes})",
            _ when file.Length > Array.MaxLength && options.OutputDirectory is null =>
                "the maximum array size. Set RunOptions.OutputDirectory",
            _ => null,
        };

    private async Task<string?> StoreAsync(string path, TaskFile file, CancellationToken cancellationToken)
    {
        if (file.Kind == TaskFileKind.File)
        {
            byte[] content = new byte[file.Length];
            await file.Content.CopyToAsync(new MemoryStream(content), cancellationToken);
            Files[path] = content;
        }

        return LocalFiles.FindSkipReason(file);
    }
}
