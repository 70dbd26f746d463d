// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Adds standard input, output capture, a timeout and a readiness check to a controller's start and wait. Runs in the agent's mailbox.
/// </summary>
internal sealed class MainProgram(
    TaskScope scope,
    TaskBlobs blobs,
    ProgramRecord record,
    ClusterTask task,
    ITaskController? controller,
    TimeSpan retryDelay
)
{
    // A start can include a health check that never passes, so it is limited to the timeout plus this allowance.
    private static readonly TimeSpan StartAllowance = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CanceledOutputTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MinProbeDelay = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxProbeDelay = TimeSpan.FromMilliseconds(250);

    private Task _capturing = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;
    private ProgramWatchdog? _watchdog;
    private StartTime? _launched;
    private bool _mayHaveRun;
    private bool _hasLostInput;
    private bool _hasInputBlob;
    private bool _isAttached;
    private bool _isDetached;
    private Exception? _attachError;

    /// <summary>Persists the record with the current status.</summary>
    public required Func<Task> Save { get; init; }

    /// <summary>Gets the captured output, or null if the task is not a run.</summary>
    public ProgramOutput? Output { get; } = TaskSettings.GetMaxOutput(task) is null ? null : new ProgramOutput(scope, blobs, record);

    /// <summary>Gets how the program finished, unless it was stopped.</summary>
    public TaskExit? Exit { get; private set; }

    public bool IsStopping { get; private set; }

    /// <summary>Gets whether this is a run that may have started, although the executor never confirmed it.</summary>
    public bool IsUnconfirmed => Output is not null && _mayHaveRun && _watchdog is null && Exit is null;

    /// <summary>Gets control over the program's input, once it is running.</summary>
    public IProgramControl? Control => _watchdog is null ? null : (controller as ITaskAttachSource)?.Control;

    public bool HasStarted => _watchdog is not null;

    private bool IsOver => Exit is not null || IsStopping || scope.IsStopped;

    /// <summary>Takes over a task that an earlier agent started or was starting.</summary>
    public void Recover(TaskState state)
    {
        _mayHaveRun = state != TaskState.Rejected;

        // A power loss can wipe out both the input files and the executor's record of the start.
        _hasLostInput = (TaskSettings.IsHeld(task) || Output is not null) && record.Started?.MayHaveRebooted(scope.Time) != false;
        record.Started ??= StartTime.Now(scope.Time);
        if (state == TaskState.Running)
        {
            Watch();
            Capture(input: null);
        }
    }

    /// <summary>Keeps the input until the program exits.</summary>
    /// <returns>An error message, or null on success.</returns>
    public async Task<string?> StoreInputAsync(ReadOnlyMemory<byte> input) =>
        await blobs.StoreInputAsync(record, input) ? null : blobs.Problem;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration registration = scope.NotifyOn(cancellationToken);
        try
        {
            if (_watchdog is null)
            {
                await LaunchAsync(cancellationToken);
            }

            if (TaskSettings.GetReadyPort(task) is { } port)
            {
                await WaitForPortAsync(port, cancellationToken);
            }
        }
        catch (Exception e) when (!ProgramWatchdog.IsTransient(e))
        {
            _mayHaveRun |= e is TaskExitException or TaskControllerException { Reason: StatusReason.ContainerUnhealthy };
            Exit ??= _mayHaveRun ? ProgramWatchdog.ToExit(e) : TaskExits.Create(Outcome.FailedToStart, e.Message);

            // Terminate the program here, because nothing else stops a failed task.
            await StopWatchingAsync();
            while (_mayHaveRun && ProgramWatchdog.IsTransient(await scope.CallAsync(controller!.TerminateAsync)) && !IsCanceled())
            {
                await scope.UntilAsync(IsCanceled, retryDelay);
            }

            throw;
        }

        bool IsCanceled() => cancellationToken.IsCancellationRequested || scope.IsStopped;
    }

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        ProgramWatchdog watchdog = _watchdog!;
        using CancellationTokenRegistration registration = scope.NotifyOn(cancellationToken);
        await scope.UntilAsync(() => Exit is not null || watchdog.Problem is not null || cancellationToken.IsCancellationRequested);
        Exception? error = Exit switch
        {
            null => watchdog.Problem ?? new OperationCanceledException(cancellationToken),
            { Outcome: Outcome.TimedOut } exit => new TaskExitException(exit.ExitCode, exit.Message),
            _ => watchdog.Error,
        };
        watchdog.Problem = null;
        if (error is not null)
        {
            throw error;
        }
    }

    /// <summary>Stops the watchdog so that the controller can be shut down. Output capture continues.</summary>
    public Task StopWatchingAsync()
    {
        IsStopping = true;
        scope.Notify();
        return _watching;
    }

    /// <summary>
    /// Kills an unconfirmed run. Sets <see cref="Exit"/> if it turns out to have exited on its own, or never to have started.
    /// </summary>
    public async Task StopUnconfirmedAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration registration = scope.NotifyOn(cancellationToken);

        // No grace period, because a program that handles SIGTERM would look like one that had finished its work.
        if (await scope.CallAsync(controller!.TerminateAsync, () => cancellationToken.IsCancellationRequested) is { } error)
        {
            throw error;
        }

        if (_capturing.IsCompleted)
        {
            Capture(ReadOnlyMemory<byte>.Empty);
        }

        // Treating the kill as graceful makes the watchdog trust an exit code only if the executor also reports a run time.
        record.KillReason ??= Outcome.Canceled;
        ProgramWatchdog watchdog = CreateWatchdog(isGraceful: true);
        TaskExit? exit = await watchdog.RunAsync(() => cancellationToken.IsCancellationRequested);
        Exit = exit?.Outcome == Outcome.Exited ? exit : null;
        if (watchdog.Error is TaskControllerException { Reason: StatusReason.ContainerNotStarted } notStarted)
        {
            _mayHaveRun = false;
            Exit = TaskExits.Create(Outcome.FailedToStart, notStarted.Message);
        }
    }

    /// <summary>Collects the remaining output, and completes the record. Returns false if the agent stopped first.</summary>
    public async Task<bool> FinishAsync(TaskExit exit)
    {
        _hasInputBlob |= record.Input.BlobLength > 0;
        record.Input = StoredBytes.Empty;
        await StopWatchingAsync();
        if (Output is null || record.Exit is not null)
        {
            return true;
        }

        TimeSpan elapsed = _watchdog is null ? TimeSpan.Zero : record.Started!.GetElapsed(scope.Time);
        exit.Duration = Exit?.Duration ?? elapsed.ToDuration();
        exit.CpuTime = Exit?.CpuTime;
        exit.PeakMemoryBytes = Exit?.PeakMemoryBytes ?? 0;
        exit.Message = exit.Outcome == Outcome.Exited ? "" : exit.Message;
        if (_mayHaveRun)
        {
            await DrainAsync(Output, exit.Outcome == Outcome.Canceled ? CanceledOutputTimeout : OutputTimeout);
        }

        if (scope.IsStopped)
        {
            return false;
        }

        _isDetached = true;
        await Output.SealAsync(exit, _mayHaveRun);
        return true;
    }

    /// <summary>Deletes the input once the final status is saved. Until then, a restarted agent would start over, and need it.</summary>
    public void DeleteInput()
    {
        if (_hasInputBlob)
        {
            _hasInputBlob = false;
            scope.Track(blobs.DeleteAsync($"{record.Key}-in"));
        }
    }

    // Progress alone can't extend the wait, because a hostile container could send one byte at a time. Each mebibyte adds a second.
    private async Task DrainAsync(ProgramOutput output, TimeSpan stallTimeout)
    {
        long started = scope.Time.GetTimestamp();
        long length = -1;
        while (length != output.Length && scope.Time.GetElapsedTime(started) < DrainTimeout + TimeSpan.FromSeconds(output.Length >> 20))
        {
            length = output.Length;
            await scope.UntilAsync(() => _capturing.IsCompleted, stallTimeout);
        }
    }

    private async Task LaunchAsync(CancellationToken cancellationToken)
    {
        if (_hasLostInput)
        {
            throw new TaskExitException("the node rebooted or lost its state while the task was starting");
        }

        if (Output is not null)
        {
            await AttachAsync(cancellationToken);
        }

        bool isOverdue = false;
        StartTime launched = StartTime.Now(scope.Time);
        Task<Exception?> starting = scope.CallAsync(controller!.StartAsync, () => isOverdue || cancellationToken.IsCancellationRequested);
        scope.Track(starting);
        isOverdue = !await scope.UntilAsync(() => starting.IsCompleted, record.Timeout + StartAllowance) && !scope.IsStopped;
        scope.Notify();
        Exception? error = await starting;
        if (TaskControllerException.Classify(error) != TaskOutcomeKind.Succeeded)
        {
            _mayHaveRun |= isOverdue || ProgramWatchdog.IsTransient(error);
            Exit = isOverdue ? TaskExits.Create(Outcome.TimedOut, ProgramWatchdog.DescribeTimeout(record)) : null;
            throw Exit is null ? error! : new TaskExitException(Exit.Message);
        }

        // A program that had already started keeps the time that was saved with STARTING.
        if (error is null)
        {
            _launched = launched;
            record.Started = StartTime.Now(scope.Time);
        }

        _mayHaveRun = true;
        Watch();
    }

    private async Task AttachAsync(CancellationToken cancellationToken)
    {
        // An earlier attempt's attachment may have broken along with its start.
        _isDetached = true;
        scope.Notify();
        await _capturing;
        byte[]? input = await blobs.ReadInputAsync(record);
        if (input is null)
        {
            throw new TaskControllerException("the node cannot read the task's standard input back from its disk");
        }

        Capture(input);
        await scope.UntilAsync(() => _isAttached || _attachError is not null || cancellationToken.IsCancellationRequested);
        if (!_isAttached)
        {
            throw _attachError ?? new OperationCanceledException(cancellationToken);
        }
    }

    // Without input, the stored input is used.
    private void Capture(ReadOnlyMemory<byte>? input)
    {
        _isDetached = false;
        _isAttached = false;
        _attachError = null;
        _capturing = Output is null ? Task.CompletedTask : CaptureAsync(Output, input);
        scope.Track(_capturing);
    }

    private async Task CaptureAsync(ProgramOutput output, ReadOnlyMemory<byte>? given)
    {
        ReadOnlyMemory<byte> input = given ?? await blobs.ReadInputAsync(record);
        for (int attempt = 1; !_isDetached && !scope.IsStopped; attempt++)
        {
            bool wasOver = IsOver;
            _attachError = await scope.CallAsync(ReadAsync, () => _isDetached);
            scope.Notify();
            if (_attachError is null || (wasOver && !ProgramWatchdog.IsTransient(_attachError)))
            {
                return;
            }

            // Wait for the start, because reattaching earlier would replace the input. Skip the backoff if the program exits.
            await scope.UntilAsync(() => _isDetached || _watchdog is not null || IsOver);
            await scope.UntilAsync(
                () => _isDetached || IsOver != wasOver,
                wasOver ? retryDelay : ExponentialBackoff.GetDelay(retryDelay, OutputTimeout, attempt)
            );
        }

        async Task ReadAsync(CancellationToken token)
        {
            IAsyncEnumerable<ExecChunk> chunks = await ((ITaskAttachSource)controller!).AttachAsync(input, record.MaxOutput, token);
            input = default;
            scope.Mailbox.Post(() =>
            {
                _isAttached = true;
                scope.Notify();
            });
            await output.CaptureAsync(chunks, token);
        }
    }

    private void Watch()
    {
        _watchdog = CreateWatchdog(isGraceful: !TaskSettings.IsStandalone(task) || RuntimePlugins.NameOf(task) == RuntimePlugins.InProcess);
        _watching = WatchAsync(_watchdog);
        scope.Track(_watching);
        scope.Notify();
    }

    private ProgramWatchdog CreateWatchdog(bool isGraceful) =>
        new(scope, record, retryDelay)
        {
            Wait = controller!.WaitAsync,
            Kill = KillAsync,
            GetRunTime = GetRunTime,
            GetUsage = () => (controller as ITaskAttachSource)?.Usage,
            Save = Save,
            IsGraceful = isGraceful,
        };

    private async Task WatchAsync(ProgramWatchdog watchdog)
    {
        TaskExit? exit = await watchdog.RunAsync(() => IsStopping);
        Exit ??= exit;
    }

    // Executors may subtract wall-clock times, which are wrong if the clock was set in between.
    private TimeSpan? GetRunTime()
    {
        TimeSpan? runTime = (controller as ITaskAttachSource)?.RunTime;
        TimeSpan max = _launched?.GetElapsed(scope.Time) ?? record.Started!.GetElapsed(scope.Time) + StartAllowance;
        return runTime >= TimeSpan.Zero && runTime <= max ? runTime : null;
    }

    private async Task KillAsync(CancellationToken cancellationToken)
    {
        try
        {
            await (
                TaskSettings.IsStandalone(task)
                    ? controller!.TerminateAsync(cancellationToken)
                    : controller!.ShutdownAsync(cancellationToken)
            );
        }
        catch (Exception e) when (!ProgramWatchdog.IsTransient(e))
        {
            await controller!.TerminateAsync(cancellationToken);
        }
    }

    private async Task WaitForPortAsync(int port, CancellationToken cancellationToken)
    {
        for (int attempt = 1; !IsDone(); attempt++)
        {
            Exception? error = await scope.CallAsync(ProbeAsync, IsDone);
            if (error is null)
            {
                return;
            }

            if (error is SwarmException { Code: SwarmErrorCode.Unimplemented })
            {
                Exit ??= TaskExits.Create(Outcome.FailedToStart, $"the node cannot check port {port}: {error.Message}");
            }

            await scope.UntilAsync(IsDone, ExponentialBackoff.GetDelay(MinProbeDelay, MaxProbeDelay, attempt));
        }

        if (Exit is not { } exit)
        {
            throw new OperationCanceledException(cancellationToken);
        }

        string early = $"the program exited with code {exit.ExitCode} before it listened on port {port}";
        throw new TaskExitException(exit.ExitCode, exit.Outcome == Outcome.Exited ? early : exit.Message);

        bool IsDone() => IsOver || cancellationToken.IsCancellationRequested;

        async Task ProbeAsync(CancellationToken token)
        {
            TaskConnection connection = await ((ITaskConnectionSource)controller!).ConnectAsync(port, token);
            await connection.DisposeAsync();
        }
    }
}
