// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A task under test and its current controller.</summary>
internal sealed class TaskUnderTest(CaseContext bench, ClusterTask task, ITaskDependencies dependencies)
{
    private ITaskController? _controller;

    public ClusterTask Task { get; } = task;

    public ITaskController Controller => _controller ??= bench.Executor.CreateController(Task, dependencies);

    /// <summary>Drops the controller without closing it, as an agent crash would.</summary>
    public void DropController() => _controller = null;

    /// <summary>Closes the controller. The next call creates a new one.</summary>
    public async Task ReopenAsync()
    {
        await CloseAsync();
        DropController();
    }

    public Task<CallOutcome> CallAsync(string call, CancellationToken cancel = default) =>
        bench.CallAsync(call, token => Begin(call, token), cancel);

    /// <summary>Starts a controller call by name, such as "start".</summary>
    public Task Begin(string call, CancellationToken cancel) =>
        CaseContext.Begin(
            call switch
            {
                "update" => token => Controller.UpdateAsync(Task, token),
                "prepare" => token => Controller.PrepareAsync(token),
                "start" => token => Controller.StartAsync(token),
                "wait" => token => Controller.WaitAsync(token),
                "shutdown" => token => Controller.ShutdownAsync(token),
                "terminate" => token => Controller.TerminateAsync(token),
                "remove" => token => Controller.RemoveAsync(token),
                "close" => _ => Controller.DisposeAsync().AsTask(),
                _ => throw new ArgumentException($"There is no call named {call}.", nameof(call)),
            },
            cancel
        );

    public async Task ExpectAsync(string call, CallOutcomeKind allowed) => CaseContext.Require(await CallAsync(call), allowed, call);

    public Task PrepareAsync() => ExpectAsync("prepare", CallOutcomeKind.Succeeded);

    public Task StartAsync() => ExpectAsync("start", CallOutcomeKind.Succeeded);

    public Task ShutdownAsync() => ExpectAsync("shutdown", CallOutcomeKind.Succeeded);

    public Task TerminateAsync() => ExpectAsync("terminate", CallOutcomeKind.Succeeded);

    public Task RemoveAsync() => ExpectAsync("remove", CallOutcomeKind.Succeeded);

    public Task CloseAsync() => ExpectAsync("close", CallOutcomeKind.Succeeded);

    /// <summary>Asserts that a wait reports the expected exit code, or just success or failure if the executor has no exit codes.</summary>
    public async Task ExpectExitAsync(int code)
    {
        CallOutcome end = await CallAsync("wait");
        CaseContext.Require(
            end,
            code == 0 ? CallOutcomeKind.Succeeded : CallOutcomeKind.Exited,
            $"the wait for work that exits with code {code}"
        );
        if (end.Error is TaskExitException exit && bench.Has(ConformanceFeatures.Exits))
        {
            CaseContext.Require(exit.ExitCode == code, $"the work exited with code {code}, but the wait reported {exit.ExitCode}");
        }
    }

    public async Task<WorkObservation> ObserveAsync() => await bench.Target.ObserveAsync(Task, bench.Cancellation);

    /// <summary>Waits until the workload is running, and asserts that it was started only once.</summary>
    public Task ExpectRunningAsync() => bench.EventuallyAsync("the work is running", async () =>
        {
            WorkObservation seen = await ObserveAsync();
            ExpectOneStart(seen);
            return seen.Running == 1;
        });

    /// <summary>Asserts that the workload is not running.</summary>
    public async Task ExpectStoppedAsync(string after)
    {
        WorkObservation seen = await ObserveAsync();
        CaseContext.Require(seen.Running == 0, $"after {after} returned, the work is still running");
        ExpectOneStart(seen);
    }

    /// <summary>Asserts that the workload was never started.</summary>
    public async Task ExpectUnstartedAsync(string after)
    {
        WorkObservation seen = await ObserveAsync();
        CaseContext.Require(seen.Running == 0 && seen.Starts is null or 0, $"after {after}, the work was started without a start call");
    }

    public async Task ExpectRemovedAsync(string after)
    {
        WorkObservation seen = await ObserveAsync();
        CaseContext.Require(seen.Running == 0, $"after {after} returned, the work is still running");
        CaseContext.Require(!seen.HasLeftovers, $"after {after} returned, parts of the task still exist");
    }

    /// <summary>Makes the calls an agent would make before the given one.</summary>
    public async Task RunUpToAsync(string call)
    {
        if (call is "prepare")
        {
            return;
        }

        await PrepareAsync();
        if (call is not "start")
        {
            await StartAsync();
            await ExpectRunningAsync();
        }
    }

    /// <summary>Retries an interrupted call and continues as an agent would, then removes the task.</summary>
    /// <param name="call">The interrupted call.</param>
    /// <param name="firstStart">The allowed outcomes of the start call that follows an interrupted prepare.</param>
    public async Task ContinueAsync(string call, CallOutcomeKind firstStart)
    {
        switch (call)
        {
            case "prepare":
                await ExpectAsync("prepare", CallOutcomeKind.Succeeded | CallOutcomeKind.AlreadyPrepared);
                await ExpectUnstartedAsync("prepare");
                await ExpectAsync("start", firstStart);
                await ExpectRunningAsync();
                break;
            case "start":
                await ExpectAsync("start", CallOutcomeKind.Succeeded | CallOutcomeKind.AlreadyStarted);
                await ExpectRunningAsync();
                break;
            case "update":
                await ExpectAsync("update", CallOutcomeKind.Succeeded);
                await ExpectRunningAsync();
                break;
            default:
                await ExpectAsync(call, CallOutcomeKind.Succeeded);
                await ExpectStoppedAsync(call);
                break;
        }

        await RemoveAgainAsync();
    }

    /// <summary>Removes the task through a new controller, whatever its state. This is the last step of every case.</summary>
    public async Task RemoveAgainAsync()
    {
        DropController();
        await RemoveAsync();
        await ExpectRemovedAsync("remove");
        await CloseAsync();
    }

    private static void ExpectOneStart(WorkObservation seen) =>
        CaseContext.Require(
            seen.Running <= 1 && seen.Starts is null or <= 1,
            $"the work was started {seen.Starts} times, and {seen.Running} instances are running"
        );
}

/// <summary>A pending wait on a running workload.</summary>
internal sealed class PendingWait
{
    private readonly CaseContext _bench;
    private readonly CancellationTokenSource _cancel;
    private readonly Task _call;

    private PendingWait(CaseContext bench, TaskUnderTest subject)
    {
        _bench = bench;
        _cancel = CancellationTokenSource.CreateLinkedTokenSource(bench.Cancellation);
        _call = subject.Begin("wait", _cancel.Token);
    }

    public static PendingWait Begin(CaseContext bench, TaskUnderTest subject) => new(bench, subject);

    public void ExpectPending() => CaseContext.Require(!_call.IsCompleted, "the wait completed, but the work is still running");

    public async Task<CallOutcome> WaitForOutcomeAsync()
    {
        await _bench.WaitForCompletionAsync("wait", _call);
        _cancel.Dispose();
        return CallOutcome.Of(_call);
    }

    public async Task ExpectCompletionAsync() =>
        CaseContext.Require(await WaitForOutcomeAsync(), CallOutcomeKind.Succeeded | CallOutcomeKind.Exited, "the wait for stopped work");

    public async Task CancelAsync()
    {
        ExpectPending();
        _cancel.Cancel();
        CaseContext.Require(await WaitForOutcomeAsync(), CallOutcomeKind.Canceled, "the canceled wait");
    }
}
