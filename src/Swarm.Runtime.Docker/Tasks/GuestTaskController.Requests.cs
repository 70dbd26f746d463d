// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <content>Commands, health checks, files, connections and logs.</content>
internal sealed partial class GuestTaskController
    : ITaskCommandSource,
        ITaskExecSource,
        ITaskFileSource,
        ITaskConnectionSource,
        ITaskLogSource
{
    private volatile string? _unhealthy;

    public bool IsInteractive => true;

    public bool IsStopping => (IsSuspendable && _phase >= Phase.InGracePeriod) || _guest.End is not null;

    public async Task<ITaskCommand> StartCommandAsync(
        CommandStart start,
        ReadOnlyMemory<byte> input,
        CancellationToken cancellationToken = default
    )
    {
        ProgramRequest request = GuestProgram.CreateRequest(start.Id, start.Program) with
        {
            Timeout = start.Timeout?.ToTimeSpan() ?? default,
            MaxOutputBytes = start.MaxOutputBytes + 1,
            HasInput = start.OpenInput || !input.IsEmpty,
        };
        GuestProgram program = await LaunchAsync(request, cancellationToken);
        program.Deliver(input);
        return program;
    }

    public async Task<ITaskCommand?> FindCommandAsync(string id, ReadOnlyMemory<byte> input, CancellationToken cancellationToken = default)
    {
        if (!(await _guest.CallAsync(Operation.Find, new Writer().Add(id), cancellationToken)).Flag())
        {
            return null;
        }

        var program = new GuestProgram(_guest, id, TaskSettings.MaxOutputBytes + 1);
        program.Deliver(input);
        return program;
    }

    public Task StopProgramsAsync(CancellationToken cancellationToken = default) =>
        CallAsync(
            async stop =>
            {
                if (!IsUnstarted && _exit is null && _guest.End is null && await FindIdAsync(stop) is not null)
                {
                    await AskToStopAsync(GracePeriod, stop);
                }
            },
            cancellationToken
        );

    public async Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default)
    {
        ProgramRequest request = GuestProgram.CreateRequest(IIdGenerator.Default.NewId(), start) with { IsTransient = true };
        try
        {
            return new GuestExec(await LaunchAsync(request, cancellationToken), _services.Time);
        }
        catch (OperationCanceledException)
        {
            _ = new GuestExec(new GuestProgram(_guest, request.Id, request.MaxOutputBytes), _services.Time).DisposeAsync().AsTask();
            throw;
        }
    }

    public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        if (await IsOverDiskLimitAsync(cancellationToken))
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"cannot write to the sandbox: {_layer!.Excess}");
        }

        using GuestChannel channel = await OpenAsync(Operation.WriteFiles, null, cancellationToken);
        await GuestFiles.WriteAsync(channel, files, cancellationToken);
    }

    public IAsyncEnumerable<TaskFile> ReadFilesAsync(string path, CancellationToken cancellationToken = default) =>
        ReadTreeAsync(path, int.MaxValue, hasContent: true, cancellationToken);

    public IAsyncEnumerable<TaskFile> ListFilesAsync(string path, int depth, CancellationToken cancellationToken = default) =>
        ReadTreeAsync(path, depth, hasContent: false, cancellationToken);

    public Task MoveFileAsync(string path, string newPath, CancellationToken cancellationToken = default) =>
        ChangeAsync(Operation.Move, new Writer().Add(GuestFiles.CheckPath(path)).Add(GuestFiles.CheckPath(newPath)), cancellationToken);

    public Task DeleteFileAsync(string path, bool recursive, CancellationToken cancellationToken = default) =>
        ChangeAsync(Operation.Delete, new Writer().Add(GuestFiles.CheckPath(path)).Add(recursive), cancellationToken);

    public async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        return await GuestTunnel.OpenAsync(await GetConnectionAsync(cancellationToken), port, cancellationToken);
    }

    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        if (_task.Status?.State is null or < TaskState.Running && options.Follow && _phase < Phase.StartSent)
        {
            await _started.Task.WaitAsync(cancellationToken);
        }

        bool isSuspended = IsSuspendable && _guest.End is not null;
        if (!isSuspended && await FindIdAsync(cancellationToken) is not null)
        {
            using GuestChannel channel = await OpenAsync(Operation.ReadLog, new Writer().Add(options.Follow), cancellationToken);
            await foreach (TaskLogLine line in GuestLog.ReadAsync(channel, options, cancellationToken))
            {
                yield return line;
            }
        }
    }

    private async Task<GuestProgram> LaunchAsync(ProgramRequest request, CancellationToken cancellationToken)
    {
        await CallAsync(
            async stop =>
            {
                if (_guest.End is not null || await FindIdAsync(stop) is null)
                {
                    throw new TaskControllerException($"task {_task.Id} is not running");
                }

                ProgramRequest limited = request with { IsReadOnly = await IsOverDiskLimitAsync(stop) };
                await _guest.CallAsync(Operation.Start, limited.Write(), stop);
            },
            cancellationToken
        );
        return new GuestProgram(_guest, request.Id, request.MaxOutputBytes);
    }

    private async IAsyncEnumerable<TaskFile> ReadTreeAsync(
        string path,
        int depth,
        bool hasContent,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        Writer arguments = new Writer().Add(GuestFiles.CheckPath(path)).Add(depth).Add(hasContent);
        using GuestChannel channel = await OpenAsync(Operation.ReadFiles, arguments, cancellationToken);
        await foreach (TaskFile file in GuestFiles.ReadAsync(channel, hasContent, cancellationToken))
        {
            yield return file;
        }
    }

    private async Task ChangeAsync(Operation operation, Writer arguments, CancellationToken cancellationToken)
    {
        using GuestChannel channel = await OpenAsync(operation, arguments, cancellationToken);
        await channel.ReadResultAsync(cancellationToken);
    }

    private async Task<GuestChannel> OpenAsync(Operation operation, Writer? arguments, CancellationToken cancellationToken)
    {
        GuestChannel channel = (await GetConnectionAsync(cancellationToken)).Open(operation, arguments);
        channel.StallTimeout = _services.Options.CallTimeout;
        return channel;
    }

    private async Task<GuestConnection> GetConnectionAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _guest.RetryAsync(Task.FromResult, GuestConnection.AnswerTimeout, cancellationToken);
        }
        catch (Exception e) when (e == _guest.End)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the container is gone: {e.Message}", e);
        }
    }

    // The container can exit or be evicted long before its next check is due.
    private async Task WaitUntilHealthyAsync(CancellationToken stop)
    {
        if (Spec.Healthcheck is null)
        {
            return;
        }

        using var decided = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task healthy = CheckHealthAsync(untilHealthy: true, decided.Token);
        Task<Reader> stopped = _guest.WaitAsync(Operation.Wait, null, decided.Token);
        try
        {
            Task first = await Task.WhenAny(healthy, stopped);

            // A check that fails stops the container itself, and then says why.
            await (_unhealthy is null ? first : healthy);
            if (first == stopped && ProgramExit.Read(await stopped) is { Eviction.Length: > 0 } exit)
            {
                throw GuestProgram.Evicted(exit);
            }
        }
        finally
        {
            await decided.CancelAsync();
            await Task.WhenAll(healthy, stopped)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    // Only a check in the spec applies. An image's check describes its own command, which a sandbox usually replaces.
    private async Task CheckHealthAsync(bool untilHealthy, CancellationToken stop)
    {
        HealthConfig? check = Spec.Healthcheck;
        if (check is null || check.Test.Count < 2 || check.Test[0] == ContainerBuilder.NoTest)
        {
            return;
        }

        string kind = check.Test[0];

        var start = new ExecStart
        {
            Command = { kind == ContainerBuilder.ShellTest ? ["/bin/sh", "-c"] : Array.Empty<string>(), check.Test.Skip(1) },
        };
        TimeSpan interval = Or(check.Interval, seconds: 30);
        long begun = _services.Time.GetTimestamp();
        for (int failures = 0; failures < (check.Retries > 0 ? check.Retries : 3); )
        {
            bool isStarting = untilHealthy && _services.Time.GetElapsedTime(begun) < Or(check.StartPeriod, seconds: 0);
            await Task.Delay(isStarting ? Or(check.StartInterval, Math.Min(5, interval.TotalSeconds)) : interval, _services.Time, stop);
            _unhealthy = await ProbeAsync(
                request => LaunchAsync(request, stop),
                start,
                Or(check.Timeout, seconds: 30),
                _services.Time,
                stop
            );
            if (_unhealthy is null && untilHealthy)
            {
                return;
            }

            failures = _unhealthy is null || isStarting ? 0 : failures + 1;
            _unhealthy = failures < (check.Retries > 0 ? check.Retries : 3) ? null : _unhealthy;
        }

        await StopAsync(IsSuspendable ? GracePeriod : TimeSpan.Zero, stop);
        ThrowIfUnhealthy();

        static TimeSpan Or(Google.Protobuf.WellKnownTypes.Duration? value, double seconds) =>
            value?.ToTimeSpan() is { Ticks: > 0 } time ? time : TimeSpan.FromSeconds(seconds);
    }

    // Returns the reason if the check fails. Once the task has stopped, it counts as passed, so that its exit is reported instead.
    internal static async Task<string?> ProbeAsync(
        Func<ProgramRequest, Task<GuestProgram>> launch,
        ExecStart start,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken stop
    )
    {
        const int maxOutputBytes = 200;
        while (true)
        {
            ProgramRequest request = GuestProgram.CreateRequest(IIdGenerator.Default.NewId(), start);
            try
            {
                request = request with { Timeout = timeout, MaxOutputBytes = maxOutputBytes, HasInput = false, IsTransient = true };
                await using var exec = new GuestExec(await launch(request), time);
                string output = await exec.ReadOutputAsync(stop) is { } chunk ? $": {Encoding.UTF8.GetString(chunk.Data.Span).Trim()}" : "";
                int code = await exec.WaitAsync(stop);
                return code == 0 ? null : UntrustedText.Sanitize($"the health check exited with code {code}{output}");
            }
            catch (TaskControllerException e)
            {
                return e.InnerException is SwarmException cause && cause.Code != SwarmErrorCode.FailedPrecondition ? e.Message : null;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
            {
                // An engine outage says nothing about the task's health.
                await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
            }
        }
    }

    private void ThrowIfUnhealthy()
    {
        if (_unhealthy is { } reason)
        {
            throw new TaskControllerException($"{SwarmKitTexts.ContainerUnhealthy}: {reason}") { Reason = StatusReason.ContainerUnhealthy };
        }
    }
}
