// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Win32.SafeHandles;
using Swarm.Agent.Layers;
using Swarm.Agent.Tasks;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Agent;

/// <summary>
/// Stores tasks in a single file that survives <c>kill -9</c> and power loss. Each write appends a checksummed record and flushes it to
/// disk, and the file is compacted once it has doubled in size. Blocking I/O runs in a separate mailbox. The file is locked, so a second
/// process cannot open it. A corrupt file is renamed with a <c>.corrupt</c> suffix and replaced with a new one.
/// </summary>
internal sealed partial class FileTaskStateStore : TaskStateStore
{
    // Prevents a small file from being compacted every few writes.
    private const int MinGrowth = 1024 * 1024;

    // Error codes for unreadable data on disk: EIO, EBADMSG and EUCLEAN.
    private static readonly int[] ReadErrors = [5, 74, 117];

    private readonly string _path;
    private readonly Mailbox _mailbox;
    private readonly ILogger _logger;
    private SortedDictionary<string, StoredTask> _tasks = new(StringComparer.Ordinal);
    private FileStream? _lock;

    // The end offset of the last complete record, or null if the next write must replace the file.
    private long? _end;
    private long _maxLength;

    public FileTaskStateStore(string path, IMailboxFactory? mailboxes = null, ILogger? logger = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        _path = Path.GetFullPath(path);
        mailboxes ??= new ThreadPoolMailboxFactory(TimeProvider.System);
        _mailbox = mailboxes.Create("task-state-store");
        Blobs = new FileTaskBlobStore(_path + ".blobs", mailboxes.Create("task-blob-store"));
        Layers = new FileLayerDisk(_path + ".layers", DiskReserve.ForLayers);
        _logger = logger ?? NullLogger.Instance;
    }

    /// <inheritdoc/>
    /// <remarks>Holds up to 8 GiB, in a directory next to the file with the suffix <c>.blobs</c>.</remarks>
    internal override ITaskBlobStore Blobs { get; }

    /// <inheritdoc/>
    /// <remarks>A directory next to the file, with the suffix <c>.layers</c>.</remarks>
    internal override ILayerDisk Layers { get; }

    private string DirectoryPath => Path.GetDirectoryName(_path)!;

    /// <inheritdoc/>
    internal override Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) =>
        _mailbox.InvokeAsync<IReadOnlyList<StoredTask>>(() =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            Run("read", static () => { });
            return [.. _tasks.Values];
        });

    /// <inheritdoc/>
    internal override Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(writes);
        return _mailbox.InvokeAsync(() =>
        {
            Run("written", () => Write(writes));
            return true;
        });
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync() =>
        await _mailbox.InvokeAsync(() =>
        {
            _lock?.Dispose();
            _lock = null;
            return true;
        });

    internal override Task<bool> HasLayersAsync() => _mailbox.RunAsync(base.HasLayersAsync);

    private protected override Task ClearLayersAsync() => _mailbox.RunAsync(base.ClearLayersAsync);

    private static SortedDictionary<string, StoredTask> Apply(
        SortedDictionary<string, StoredTask> tasks,
        IEnumerable<TaskStateWrite> writes
    )
    {
        foreach ((string id, StoredTask? value) in writes)
        {
            if (value is null)
            {
                tasks.Remove(id);
            }
            else
            {
                tasks[id] = value;
            }
        }

        return tasks;
    }

    private void Run(string what, Action work)
    {
        try
        {
            _lock ??= Open();
            work();
        }
        catch (IOException e) when (_lock is null && SafeFile.IsLockedByOther(e))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' is in use by another process. Stop the other node that uses this state directory.",
                e
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' cannot be {what}: {e.Message.TrimEnd('.')}. Check the disk and the permissions of the directory.",
                e
            );
        }
    }

    // Writes no data, because a node with a full disk must be able to start.
    private FileStream Open()
    {
        Directory.CreateDirectory(DirectoryPath);
        FileStream locked = SafeFile.OpenLocked(_path + ".lock", FileMode.OpenOrCreate);
        try
        {
            _end = null;
            _tasks = new(StringComparer.Ordinal);
            Read();
            return locked;
        }
        catch
        {
            locked.Dispose();
            throw;
        }
    }

    private void Read()
    {
        try
        {
            byte[] file = File.Exists(_path) ? File.ReadAllBytes(_path) : [];
            if (file.Length > 0)
            {
                RequireKnownFormat(file);
                (List<TaskStateWrite> writes, int firstEnd, int end) = TaskStateFormat.Decode(file);
                _tasks = Apply(_tasks, writes);
                _end = end;
                _maxLength = (2L * firstEnd) + MinGrowth;
            }
        }
        catch (Exception e)
            when (e is InvalidDataException or InvalidProtocolBufferException || (e is IOException && ReadErrors.Contains(e.HResult)))
        {
            PrivateFiles.Move(_path, _path + ".corrupt", overwrite: true);
            LogReplaced(_logger, _path, _path + ".corrupt", e.Message);
        }
    }

    private void RequireKnownFormat(ReadOnlySpan<byte> file)
    {
        ReadOnlySpan<byte> header = TaskStateFormat.Header;
        if (file.Length >= header.Length && file.StartsWith(header[..^1]) && file[header.Length - 1] > header[^1])
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' has format {file[header.Length - 1]}, but this version reads only formats up to {header[^1]}. "
                    + "Switch back to the newer version."
            );
        }
    }

    private void Write(IReadOnlyList<TaskStateWrite> writes)
    {
        // If the write or flush fails, the file's contents are unknown, so the next write must replace it.
        long? end = _end;
        _end = null;

        // A length mismatch means that a crash left a partial record or the file was deleted or replaced.
        if (end < _maxLength && new FileInfo(_path) is { Exists: true } found && found.Length == end)
        {
            byte[] record = TaskStateFormat.Encode(writes);
            using SafeFileHandle file = File.OpenHandle(_path, FileMode.Open, FileAccess.Write);
            RandomAccess.Write(file, record, found.Length);
            RandomAccess.FlushToDisk(file);
            _tasks = Apply(_tasks, writes);
            _end = found.Length + record.Length;
        }
        else
        {
            Replace(Apply(new(_tasks, StringComparer.Ordinal), writes));
        }
    }

    private void Replace(SortedDictionary<string, StoredTask> tasks)
    {
        byte[] file = [.. TaskStateFormat.Header, .. TaskStateFormat.Encode(tasks.Select(static t => new TaskStateWrite(t.Key, t.Value)))];
        try
        {
            SafeFile.WriteNew(_path, file);
            PrivateFiles.Move(_path + SafeFile.NewSuffix, _path, overwrite: true);
        }
        finally
        {
            // Do not let a partial file take up the remaining disk space.
            File.Delete(_path + SafeFile.NewSuffix);
        }

        PrivateFiles.SyncDirectory(DirectoryPath);
        _tasks = tasks;
        _end = file.Length;
        _maxLength = (2L * file.Length) + MinGrowth;
    }

    [LoggerMessage(
        EventId = 122,
        EventName = "TaskStateCorrupted",
        Level = LogLevel.Warning,
        Message = "The task state file {Path} is corrupt. It was renamed to {NewPath} and replaced with a new file. Tasks keep running, "
            + "and a manager will resend their assignments. {Reason}"
    )]
    private static partial void LogReplaced(ILogger logger, string path, string newPath, string reason);
}
