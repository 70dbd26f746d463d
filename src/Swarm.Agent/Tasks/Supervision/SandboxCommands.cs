// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>Runs one sandbox's commands at most once per ID, and keeps their results. Runs only in the agent's mailbox.</summary>
internal sealed class SandboxCommands
{
    internal const int MaxResults = 256;
    private const int MaxRunning = 64;
    private const int MaxCommandLineLength = 256;
    private const long MaxResultBytes = 256 << 20;
    private const int MaxEvictedIds = 10_000;

    private readonly TaskScope _scope;
    private readonly TaskBlobs _blobs;
    private readonly Func<ITaskController?> _getController;
    private readonly SwarmAgentOptions _options;
    private readonly CommandJournal _journal;

    // Finished commands are in order of completion.
    private readonly OrderedDictionary<string, ProgramOutput> _commands = [];
    private readonly Dictionary<ProgramOutput, ITaskCommand> _handles = [];
    private readonly Queue<string> _evicted = new();
    private bool _isUnreadable;
    private int _starting;

    public SandboxCommands(TaskScope scope, TaskBlobs blobs, Func<ITaskController?> getController, SwarmAgentOptions options)
    {
        _scope = scope;
        _blobs = blobs;
        _getController = getController;
        _options = options;
        _journal = new CommandJournal(blobs, () =>
            _evicted.Select(static key => new ProgramRecord { Key = key }).Concat(_commands.Values.Select(static c => c.Record))
        );
    }

    public required Func<bool> IsTaskRunning { get; init; }

    /// <summary>Gets whether the sandbox can be resumed after a power loss.</summary>
    public bool SurvivesReboot { get; init; }

    /// <summary>Gets whether stopping the agent now would lose track of a command.</summary>
    public bool IsStarting => _starting > 0;

    /// <summary>Gets whether the sandbox is known to have run no command.</summary>
    public bool IsEmpty => _commands.Count + _evicted.Count == 0 && !_isUnreadable;

    public IEnumerable<ProgramOutput> Finished => _commands.Values.Where(static command => command.Result is not null);

    private IEnumerable<ProgramOutput> Running => _commands.Values.Where(static command => command.Result is null);

    public static SwarmException NotRunning() =>
        new(SwarmErrorCode.FailedPrecondition, "the task is not running") { Reason = TaskChannel.TaskStoppedReason };

    /// <summary>Resumes the commands of an earlier agent.</summary>
    public async Task RecoverAsync(bool areBlobsListed)
    {
        List<ProgramRecord>? records = areBlobsListed ? await _journal.LoadAsync() : null;
        _isUnreadable = records is null;
        foreach (ProgramRecord record in records ?? [])
        {
            if (record.Fingerprint.Length == 0)
            {
                _evicted.Enqueue(record.Key);
            }
            else
            {
                _commands.Add(record.Key, new ProgramOutput(_scope, _blobs, record));
            }
        }

        Evict();
        Running.ToList().ForEach(command => _scope.Track(ResumeAsync(command)));
    }

    /// <summary>Starts a command unless it exists, and sends an End frame. Then follows it, or reports that it has ended.</summary>
    public async Task StartAsync(CommandStart start, TaskChannel channel, CancellationToken closed)
    {
        using CancellationTokenRegistration registration = _scope.NotifyOn(closed);
        ProgramRecord record = CreateRecord(start);
        ReadOnlyMemory<byte> input = default;
        if (CanStart(start, record) && !start.InputHash.IsEmpty)
        {
            await channel.SendAsync(new TaskFrame { Accepted = true }, closed);
            input = await channel.ReadInputAsync(TaskSettings.MaxInputBytes, closed);
            _scope.ThrowIfClosed(closed);
        }

        // Callers with the same ID upload concurrently so that a stalled one cannot block the others. The first to finish starts the
        // command.
        bool isNew = CanStart(start, record);
        if (isNew)
        {
            _commands.Add(record.Key, new ProgramOutput(_scope, _blobs, record));
            _scope.Track(LaunchAsync(_commands[record.Key], start, input));
        }

        ProgramOutput command = _commands[record.Key];
        await _scope.UntilAsync(() => _handles.ContainsKey(command) || command.Result is not null || closed.IsCancellationRequested);
        _scope.ThrowIfClosed(closed);
        await channel.SendAsync(new TaskFrame { End = true }, closed);
        if (start.Follow || command.Result?.Outcome == Outcome.FailedToStart)
        {
            await command.ServeAsync(new OutputPosition(), channel, closed);
        }
        else if (!isNew && command.Result is not null)
        {
            await channel.SendAsync(new TaskFrame { Command = Describe(command) }, closed);
        }
    }

    public ProgramOutput Get(string id) =>
        Find(id)
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"command '{id}' was not found")
        {
            // A power loss can take the record of a command along with its sandbox.
            Reason = IsTaskRunning() ? null : TaskChannel.TaskStoppedReason,
        };

    public ITaskCommand? FindHandle(ProgramOutput command) => _handles.GetValueOrDefault(command);

    public List<CommandStatus> List() => [.. _commands.Values.Select(Describe)];

    public void Cancel(string id)
    {
        if (_commands.TryGetValue(GetKey(id), out ProgramOutput? command))
        {
            command.Record.KillReason ??= Outcome.Canceled;
            _scope.Notify();
        }
    }

    public void KillAll(Outcome reason)
    {
        foreach (ProgramOutput command in Running)
        {
            command.Record.KillReason ??= reason;
        }

        _scope.Notify();
    }

    public Task WaitUntilFinishedAsync(TimeSpan limit) => _scope.UntilAsync(() => !Running.Any(), limit);

    /// <summary>Writes the commands for a snapshot, after its files have been read.</summary>
    /// <param name="finished">The commands that had finished before the files were read.</param>
    public async Task ExportAsync(Stream target, IReadOnlySet<ProgramOutput> finished, CancellationToken cancellationToken)
    {
        if (_isUnreadable)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the node cannot read the sandbox's commands: {_blobs.Problem}");
        }

        var archive = new CommandArchive(target, cancellationToken);
        foreach (string key in _evicted.Concat(_commands.Keys).ToList())
        {
            await (
                _commands.TryGetValue(key, out ProgramOutput? command)
                    ? archive.WriteAsync(command, finished.Contains(command))
                    : archive.WriteEvictedAsync(key)
            );
        }
    }

    /// <summary>Durably replaces the commands of a sandbox that has never started with those of a snapshot.</summary>
    public async Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        List<ProgramOutput> earlier = [.. _commands.Values];
        _commands.Clear();
        _evicted.Clear();
        foreach (ProgramOutput command in earlier)
        {
            // An interrupted import may still be writing its output.
            await (command.Result is null ? command.SealAsync(new TaskExit(), mayHaveRun: false) : Task.CompletedTask);
            await command.DeleteAsync();
        }

        var archive = new CommandArchive(source, cancellationToken);
        while (await archive.ReadRecordAsync() is { } record)
        {
            if (record.Fingerprint.Length == 0)
            {
                _evicted.Enqueue(record.Key);
                CommandArchive.Require(_evicted.Count <= 2 * MaxEvictedIds);
                continue;
            }

            var command = new ProgramOutput(_scope, _blobs, record);
            CommandArchive.Require(_commands.Count < 4 * MaxResults && _commands.TryAdd(record.Key, command));
            await archive.ReadResultAsync(command);
            command.Publish();
        }

        Evict();
        if (!await _journal.ReplaceAsync())
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the node cannot record the sandbox's commands: {_blobs.Problem}");
        }

        _isUnreadable = false;
    }

    private static CommandStatus Describe(ProgramOutput command) =>
        new()
        {
            Id = command.Record.CommandId,
            CommandLine = command.Record.CommandLine,
            MaxOutputBytes = command.Record.MaxOutput,
            Exit = command.Result,
        };

    private static string Hash(byte[] data) => Convert.ToHexStringLower(SHA256.HashData(data), 0, 16);

    private static string GetKey(string id) => Hash(Encoding.UTF8.GetBytes(id));

    // Commands follow their workspace to other tasks. Only records from release efafaf4db include the first task's ID.
    private static string GetFingerprint(CommandStart start, string taskId)
    {
        CommandStart identity = start.Clone();
        identity.Follow = false;
        identity.Program.TaskId = taskId;

        // A terminal can be resized, so only its presence identifies the command.
        identity.Program.TerminalSize = start.Program.TerminalSize is null ? null : new TerminalSize();
        return Hash(identity.ToByteArray());
    }

    // The manager has validated the command, but an older one accepts any timeout.
    private static ProgramRecord CreateRecord(CommandStart start)
    {
        double seconds = start.Timeout is { } timeout ? timeout.Seconds + (timeout.Nanos / 1e9) : 0;
        return new ProgramRecord
        {
            Key = GetKey(start.Id),
            Fingerprint = GetFingerprint(start, taskId: ""),
            ExecutorId = GetKey(start.Id),
            CommandId = start.Id,
            CommandLine = UntrustedText.Truncate(string.Join(' ', start.Program.Command), MaxCommandLineLength),
            HasOpenInput = start.OpenInput,
            Timeout = TimeSpan.FromMilliseconds(Math.Clamp(Math.Round(seconds * 1000), 1, TaskSettings.MaxTimeout.TotalMilliseconds)),
            MaxOutput = start.MaxOutputBytes,
        };
    }

    private ProgramOutput? Find(string id)
    {
        string key = GetKey(id);
        if (_commands.TryGetValue(key, out ProgramOutput? command))
        {
            return command;
        }

        if (_isUnreadable)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the node cannot determine whether command '{id}' has run: {_blobs.Problem}"
            );
        }

        return _evicted.Contains(key)
            ? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"command '{id}' has already run, and its result was discarded. Use a new ID to run it again"
            )
            : null;
    }

    // Returns false if the command already exists.
    private bool CanStart(CommandStart start, ProgramRecord record)
    {
        string id = start.Id;
        if (Find(id) is { } existing)
        {
            if (
                existing.Record.Fingerprint != record.Fingerprint
                && existing.Record.Fingerprint != GetFingerprint(start, start.Program.TaskId)
            )
            {
                throw new SwarmException(
                    SwarmErrorCode.AlreadyExists,
                    $"command '{id}' already exists with a different program, input or limits"
                );
            }

            return false;
        }

        if (!IsTaskRunning())
        {
            throw NotRunning();
        }

        if (Running.Count() >= MaxRunning)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the sandbox is already running {MaxRunning} commands. Wait for one to finish, or cancel it"
            );
        }

        return true;
    }

    private async Task LaunchAsync(ProgramOutput command, CommandStart start, ReadOnlyMemory<byte> input)
    {
        ProgramRecord record = command.Record;
        ITaskCommand? handle = null;
        ITaskController? controller = _getController();
        string executorId = "";
        _starting++;
        record.Started = StartTime.Now(_scope.Time);

        // If a power loss also ends the sandbox, the command can't run again, so its record needs no flush.
        Exception? error =
            await _blobs.StoreInputAsync(record, input) && await _journal.SaveAsync(record, flush: SurvivesReboot)
                ? await _scope.CallAsync(StartInExecutorAsync)
                : new TaskControllerException($"the node cannot record the command: {_blobs.Problem}");
        _starting--;
        _scope.Notify();
        if (handle is not null)
        {
            record.Started = StartTime.Now(_scope.Time);
            if (record.ExecutorId != executorId)
            {
                record.ExecutorId = executorId;
                _scope.Track(_journal.SaveAsync(record));
            }

            _scope.Track(WatchAsync(command, handle));
        }
        else if (!_scope.IsStopped)
        {
            // If the connection to the executor was lost, the program may or may not have started.
            Outcome outcome = error switch
            {
                TaskExitException { IsEvicted: true } or TaskExitException { IsOutOfMemory: true } => Outcome.Canceled,
                TaskExitException => Outcome.NodeLost,
                _ => ProgramWatchdog.IsTransient(error) ? Outcome.NodeLost : Outcome.FailedToStart,
            };
            await FinishAsync(command, TaskExits.Create(outcome, error!.Message));
        }

        async Task StartInExecutorAsync(CancellationToken token)
        {
            CommandStart request = start.Clone();
            request.Id = record.Key;
            bool isInteractive = start.OpenInput || start.Program.TerminalSize is not null;
            handle = controller switch
            {
                ITaskCommandSource source when source.IsInteractive || !isInteractive => await source.StartCommandAsync(
                    request,
                    input,
                    token
                ),
                ITaskExecSource source => await ExecCommand.StartAsync(source, request, input, token),
                _ => throw new TaskControllerException("the task's executor cannot run commands"),
            };
            executorId = handle.Id ?? "";
        }
    }

    private async Task ResumeAsync(ProgramOutput command)
    {
        ITaskCommand? handle = null;
        byte[]? input = await _blobs.ReadInputAsync(command.Record);
        while (
            input is not null
            && _getController() is ITaskCommandSource source
            && command.Record.ExecutorId is { Length: > 0 } id
            && !_scope.IsStopped
        )
        {
            if (
                !ProgramWatchdog.IsTransient(
                    await _scope.CallAsync(async token => handle = await source.FindCommandAsync(id, input, token))
                )
            )
            {
                break;
            }

            await _scope.UntilAsync(static () => false, _options.RetryDelay);
        }

        if (handle is not null)
        {
            await WatchAsync(command, handle);
        }
        else if (!_scope.IsStopped)
        {
            await FinishAsync(command, TaskExits.Create(Outcome.NodeLost, "the node restarted and lost track of the command"));
        }
    }

    private async Task WatchAsync(ProgramOutput command, ITaskCommand handle)
    {
        bool hasRead = false;
        var watchdog = new ProgramWatchdog(_scope, command.Record, _options.RetryDelay)
        {
            Wait = WaitAsync,
            Kill = handle.KillAsync,
            GetRunTime = () => handle.RunTime,
            GetUsage = () => handle.Usage,
            Save = () => _journal.SaveAsync(command.Record),
        };
        _handles.Add(command, handle);
        _scope.Notify();
        if (await watchdog.RunAsync(static () => false) is { } exit)
        {
            await FinishAsync(command, exit);
            await _scope.CallAsync(handle.ReleaseAsync);
        }

        _handles.Remove(command);
        await _scope.CleanUpAsync(async () => await handle.DisposeAsync());

        async Task WaitAsync(CancellationToken token)
        {
            try
            {
                if (!hasRead)
                {
                    hasRead = true;
                    await command.CaptureAsync(handle.ReadOutputAsync(token), token);
                }
            }
            catch (Exception) when (!token.IsCancellationRequested)
            {
                // The result is flagged as truncated, but can still have an exit code.
            }

            int exitCode = await handle.WaitAsync(token);
            if (exitCode != 0)
            {
                throw new TaskExitException(exitCode, exitCode == TaskExitException.UnknownExitCode ? "the exit code is unknown" : "");
            }
        }
    }

    private async Task FinishAsync(ProgramOutput command, TaskExit exit)
    {
        await _blobs.DeleteInputAsync(command.Record);
        await command.SealAsync(exit, mayHaveRun: exit.Outcome != Outcome.FailedToStart);

        // This needs no flush. If the record is lost, the command is reported as lost, and still never runs again.
        await _journal.SaveAsync(command.Record);
        _commands.Remove(command.Record.Key);
        _commands.Add(command.Record.Key, command);
        command.Publish();
        Evict();
    }

    // Evictions are not journaled, because recovery reapplies them.
    private void Evict()
    {
        List<ProgramOutput> finished = [.. Finished];
        int count = finished.Count;
        long bytes = finished.Sum(static command => command.Length);
        foreach (ProgramOutput oldest in finished.SkipLast(1).Where(static command => command.Readers == 0))
        {
            if (count > MaxResults || (bytes > MaxResultBytes && oldest.Length > StoredBytes.MaxInlineBytes))
            {
                count--;
                bytes -= oldest.Length;
                _commands.Remove(oldest.Record.Key);
                _evicted.Enqueue(oldest.Record.Key);
                _scope.Track(oldest.DeleteAsync());
            }
        }

        while (_evicted.Count > MaxEvictedIds)
        {
            _evicted.Dequeue();
        }
    }
}
