// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Agent;

/// <summary>
/// Stores tasks in one SQLite file with a write-ahead log and <c>synchronous=FULL</c>. The data survives <c>kill -9</c> and power loss.
/// Blocking calls run in a separate mailbox. Only one agent can use the file: a second process gets an error. A damaged file gets the ending
/// <c>.damaged</c>, and the store continues with a new file.
/// </summary>
public sealed partial class SqliteTaskStateStore : ITaskStateStore
{
    private const int FormatVersion = 1;
    private const int Corrupt = 11; // SQLITE_CORRUPT

    // The content of the file. If the file is damaged later, its replacement gets the same content.
    private readonly SortedDictionary<string, StoredTask> _tasks = new(StringComparer.Ordinal);
    private readonly string _path;
    private readonly Mailbox _mailbox;
    private readonly ILogger _logger;
    private SqliteConnection? _connection;

    // True until the replacement of a damaged file contains all tasks. The first attempt can fail, for example because the disk is full.
    private bool _mustRewrite;

    /// <summary>Sets the file path. <see cref="LoadAsync"/> opens the file.</summary>
    /// <param name="path">The database file. If the file or its directory does not exist, it is created. Only the owner can access the new
    /// file.</param>
    /// <param name="mailboxes">Creates the mailbox for blocking calls. Null uses the thread pool.</param>
    /// <param name="logger">Receives a warning if the file is damaged. Null disables logging.</param>
    public SqliteTaskStateStore(string path, IMailboxFactory? mailboxes = null, ILogger? logger = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        _path = Path.GetFullPath(path);
        _mailbox = (mailboxes ?? new ThreadPoolMailboxFactory(TimeProvider.System)).Create("task-state-store");
        _logger = logger ?? NullLogger.Instance;
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) =>
        _mailbox.InvokeAsync<IReadOnlyList<StoredTask>>(() =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            List<StoredTask> tasks = Run("read", ReadAll);
            _tasks.Clear();
            tasks.ForEach(task => _tasks.Add(task.Task.Id, task));
            return tasks;
        });

    /// <inheritdoc/>
    public Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(writes);
        return _mailbox.InvokeAsync(() =>
        {
            Run("written", () => WriteAll(writes));
            foreach (TaskStateWrite write in writes)
            {
                _tasks.Remove(write.TaskId);
                if (write.Value is not null)
                {
                    _tasks.Add(write.TaskId, write.Value);
                }
            }

            return true;
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await _mailbox.InvokeAsync(() =>
    {
        Close();
        return true;
    });

    private void Open()
    {
        string directory = Path.GetDirectoryName(_path)!;
        Directory.CreateDirectory(directory);
        CreateWithOwnerAccess();
        _connection = new SqliteConnection(new SqliteConnectionStringBuilder
        {
            DataSource = _path,
            Mode = SqliteOpenMode.ReadWriteCreate,
            Pooling = false,
            DefaultTimeout = 1,
        }.ToString());
        _connection.Open();

        // Exclusive mode prevents a second agent from opening the file. It also needs no shared-memory file beside the log.
        Execute("PRAGMA locking_mode=EXCLUSIVE");
        Execute("PRAGMA journal_mode=WAL");
        Execute("PRAGMA synchronous=FULL");
        string found = (string)Scalar("PRAGMA quick_check(1)");
        if (found != "ok")
        {
            throw new SqliteException(found, Corrupt);
        }

        long version = (long)Scalar("PRAGMA user_version");
        if (version == FormatVersion)
        {
            // A node with a full disk must be able to start.
            return;
        }

        if (version > FormatVersion)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' has format {version}, but this version reads only formats up to {FormatVersion}. "
                + "Start the newer version again.");
        }

        Execute("BEGIN IMMEDIATE");
        Execute(
            "CREATE TABLE IF NOT EXISTS task "
            + "(id TEXT PRIMARY KEY, data BLOB NOT NULL, status BLOB, assigned INTEGER NOT NULL) WITHOUT ROWID");
        Execute($"PRAGMA user_version={FormatVersion}");
        Execute("COMMIT");
    }

    private void CreateWithOwnerAccess()
    {
        if (!File.Exists(_path) && !OperatingSystem.IsWindows())
        {
            new FileStream(_path, new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }).Dispose();
        }
    }

    private List<StoredTask> ReadAll()
    {
        var tasks = new List<StoredTask>();
        using SqliteCommand command = _connection!.CreateCommand();
        command.CommandText = "SELECT id, data, status, assigned FROM task ORDER BY id";
        using SqliteDataReader reader = command.ExecuteReader();
        while (reader.Read())
        {
            string id = reader.GetString(0);
            try
            {
                ApiTask task = ApiTask.Parser.ParseFrom((byte[])reader.GetValue(1));
                if (task.Id != id)
                {
                    throw new InvalidCastException($"it contains the task '{task.Id}'");
                }

                TaskStatus? status = reader.IsDBNull(2) ? null : TaskStatus.Parser.ParseFrom((byte[])reader.GetValue(2));
                tasks.Add(new StoredTask(task, status, reader.GetInt64(3) != 0));
            }
            catch (Exception e) when (e is InvalidProtocolBufferException or InvalidCastException)
            {
                throw new SqliteException($"cannot read task {id}: {e.Message}", Corrupt);
            }
        }

        return tasks;
    }

    private bool WriteAll(IEnumerable<TaskStateWrite> writes)
    {
        SqliteConnection connection = _connection!;
        using SqliteTransaction transaction = connection.BeginTransaction();
        using SqliteCommand put = connection.CreateCommand();
        put.Transaction = transaction;
        put.CommandText = "INSERT INTO task (id, data, status, assigned) VALUES ($id, $data, $status, $assigned) "
            + "ON CONFLICT (id) DO UPDATE SET data = excluded.data, status = excluded.status, assigned = excluded.assigned";
        SqliteParameter id = put.Parameters.Add("$id", SqliteType.Text);
        SqliteParameter data = put.Parameters.Add("$data", SqliteType.Blob);
        SqliteParameter status = put.Parameters.Add("$status", SqliteType.Blob);
        SqliteParameter assigned = put.Parameters.Add("$assigned", SqliteType.Integer);
        using SqliteCommand delete = connection.CreateCommand();
        delete.Transaction = transaction;
        delete.CommandText = "DELETE FROM task WHERE id = $id";
        SqliteParameter deletedId = delete.Parameters.Add("$id", SqliteType.Text);
        foreach (TaskStateWrite write in writes)
        {
            if (write.Value is null)
            {
                deletedId.Value = write.TaskId;
                delete.ExecuteNonQuery();
                continue;
            }

            id.Value = write.TaskId;
            data.Value = write.Value.Task.ToByteArray();
            status.Value = (object?)write.Value.Status?.ToByteArray() ?? DBNull.Value;
            assigned.Value = write.Value.IsAssigned ? 1L : 0L;
            put.ExecuteNonQuery();
        }

        transaction.Commit();
        return true;
    }

    private T Run<T>(string what, Func<T> work)
    {
        try
        {
            try
            {
                return RunOpen(work);
            }
            catch (SqliteException e) when (IsDamage(e))
            {
                Replace(e.Message.ReplaceLineEndings(" "));
                return RunOpen(work);
            }
        }
        catch (SqliteException e) when (e.SqliteErrorCode is 5 or 6)
        {
            // 5 = SQLITE_BUSY, 6 = SQLITE_LOCKED
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' is in use by another process. "
                + "Stop the other node that uses this state directory.",
                e);
        }
        catch (Exception e) when (e is SqliteException or IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task state file '{_path}' cannot be {what}: {e.Message.TrimEnd('.')}. Check the disk and the permissions of the directory.",
                e);
        }
    }

    private T RunOpen<T>(Func<T> work)
    {
        if (_connection is null)
        {
            try
            {
                Open();
            }
            catch
            {
                Close();
                throw;
            }
        }

        if (_mustRewrite)
        {
            WriteAll(_tasks.Select(static task => new TaskStateWrite(task.Key, task.Value)));
            _mustRewrite = false;
        }

        return work();
    }

    // 26 = SQLITE_NOTADB. The others are SQLITE_IOERR_READ, _SHORT_READ, _DATA and _CORRUPTFS: the disk cannot read a part of the file.
    private static bool IsDamage(SqliteException e) =>
        e.SqliteErrorCode is Corrupt or 26 || e.SqliteExtendedErrorCode is 266 or 522 or 8202 or 8458;

    private void Replace(string reason)
    {
        Close();
        _mustRewrite = true;
        string damaged = _path + ".damaged";
        File.Move(_path, damaged, overwrite: true);

        // The name of the write-ahead log depends on the name of its file.
        File.Delete(damaged + "-wal");
        if (File.Exists(_path + "-wal"))
        {
            File.Move(_path + "-wal", damaged + "-wal");
        }

        LogReplaced(_logger, _path, damaged, reason);
    }

    private void Execute(string sql)
    {
        using SqliteCommand command = _connection!.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private object Scalar(string sql)
    {
        using SqliteCommand command = _connection!.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar() ?? throw new InvalidOperationException($"'{sql}' gave nothing");
    }

    private void Close()
    {
        _connection?.Dispose();
        _connection = null;
    }

    [LoggerMessage(EventId = 122, EventName = "TaskStateDamaged", Level = LogLevel.Warning,
        Message = "The task state file {Path} is damaged. It was renamed to {NewPath}, and the node continues with a new file. Its tasks "
            + "continue, and a manager sends their list again. {Reason}")]
    private static partial void LogReplaced(ILogger logger, string path, string newPath, string reason);
}
