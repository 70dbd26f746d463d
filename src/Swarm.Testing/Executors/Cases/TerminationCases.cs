// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Tests for workloads that exit, are killed or fail before starting.</summary>
internal static class TerminationCases
{
    private const ConformanceFeatures Exits = ConformanceFeatures.Exits;
    private static readonly TimeSpan ShortGrace = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan LongGrace = TimeSpan.FromHours(1);

    public static void AddTo(CaseList cases)
    {
        foreach (int code in new[] { 0, 1, 7, 255 })
        {
            cases.Add(
                code <= 1 ? ConformanceFeatures.Completion : Exits,
                $"Exit_{code}_IsReported",
                $"If work exits with code {code}, every wait reports that code. The work is not restarted.",
                bench => ExitAsync(bench, code)
            );
        }

        cases.Add(
            ConformanceFeatures.Completion,
            "Exit_WhileWaiting_EndsTheWait",
            "A pending wait completes when the work exits.",
            async bench => await ExitAsync(bench, 1, waitFirst: true)
        );
        cases.Add("Wait_WhileWorkRuns_StaysPending", "A wait does not complete while the work is running.", PendingAsync);
        cases.Add(
            "Prepare_InvalidTask_FailsPermanently",
            "Prepare rejects a task that cannot run, with a single-line error that contains the reason.",
            PrepareFailureAsync
        );
        cases.Add("Tasks_InParallel_AreIndependent", "Stopping one task does not stop other tasks.", SideBySideAsync);
        cases.Add(
            ConformanceFeatures.Kill,
            "Shutdown_WorkIgnoresStop_IsKilledAfterGracePeriod",
            "Work that ignores the stop request is killed after the grace period.",
            ShutdownIgnoringStopAsync
        );
        cases.Add(
            ConformanceFeatures.Kill,
            "Terminate_WorkIgnoresStop_IsKilledImmediately",
            "Terminate does not wait for the grace period.",
            bench => ForceAsync(bench, "terminate")
        );
        cases.Add(
            ConformanceFeatures.Kill,
            "Remove_WorkIgnoresStop_IsKilledImmediately",
            "Remove stops work that is still running.",
            bench => ForceAsync(bench, "remove")
        );
        cases.Add(
            ConformanceFeatures.Limits,
            "Limit_MoreMemoryThanAllowed_EndsTheWork",
            "Work that exceeds its memory limit exits with a nonzero code.",
            LimitAsync
        );
    }

    private static async Task ExitAsync(CaseContext bench, int code, bool waitFirst = false)
    {
        TaskUnderTest subject = bench.NewTask(ConformanceWork.UntilStopped with { ExitCode = code });
        await subject.PrepareAsync();
        await subject.StartAsync();
        if (!waitFirst)
        {
            await bench.EventuallyAsync("the work has exited", async () =>
                (await subject.ObserveAsync()) is { Running: 0, Starts: null or 1 }
            );
        }

        await subject.ExpectExitAsync(code);
        await subject.ExpectAsync("start", CallOutcomeKind.AlreadyStarted);
        await subject.ExpectAsync("prepare", CallOutcomeKind.AlreadyPrepared);
        await subject.ExpectExitAsync(code);
        await subject.ReopenAsync();
        await subject.ExpectAsync("start", CallOutcomeKind.AlreadyStarted);
        await subject.ExpectExitAsync(code);
        await subject.ShutdownAsync();
        await subject.TerminateAsync();
        await subject.ExpectExitAsync(code);
        await subject.ExpectStoppedAsync("its exit");
        WorkObservation seen = await subject.ObserveAsync();
        CaseContext.Require(seen.Starts is null or 1, $"the work was started {seen.Starts} times, but expected once");
        if (bench.Has(Exits) && subject.Controller is IContainerStatusSource source)
        {
            ContainerStatus? status = await source.GetContainerStatusAsync(bench.Cancellation);
            CaseContext.Require(
                status?.ExitCode == code,
                $"the container status contains exit code {status?.ExitCode}, but expected {code}"
            );
        }
    }

    private static async Task PendingAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync();
        var wait = PendingWait.Begin(bench, subject);
        await subject.ExpectRunningAsync();
        await bench.WaitBrieflyAsync();
        await subject.ExpectRunningAsync();
        wait.ExpectPending();
        await subject.ShutdownAsync();
        await subject.ExpectStoppedAsync("shutdown");
        await wait.ExpectCompletionAsync();
    }

    private static async Task PrepareFailureAsync(CaseContext bench)
    {
        TaskUnderTest subject = bench.NewTask(ConformanceWork.UntilStopped with { FailsToPrepare = true });
        for (int times = 0; times < 2; times++)
        {
            CallOutcome end = await subject.CallAsync("prepare");
            CaseContext.Require(end, CallOutcomeKind.Fatal, "prepare of a task that cannot run");
            string message = end.Error!.Message;
            CaseContext.Require(
                message.Trim().Length > 0 && !message.Contains('\n', StringComparison.Ordinal),
                $"the error is empty or spans multiple lines: '{message}'"
            );
        }

        await subject.ShutdownAsync();
        await subject.ExpectUnstartedAsync("a rejected prepare");
        await subject.RemoveAsync();
        await subject.ExpectRemovedAsync("remove");
    }

    private static async Task SideBySideAsync(CaseContext bench)
    {
        var subjects = new List<TaskUnderTest>();
        for (int count = 0; count < 4; count++)
        {
            subjects.Add(await bench.StartNewTaskAsync());
        }

        await subjects[0].ShutdownAsync();
        await subjects[1].TerminateAsync();
        await subjects[2].RemoveAsync();
        await bench.WaitBrieflyAsync();
        await subjects[0].ExpectStoppedAsync("shutdown");
        await subjects[1].ExpectStoppedAsync("terminate");
        await subjects[2].ExpectRemovedAsync("remove");
        await subjects[3].ExpectRunningAsync();
    }

    private static async Task ShutdownIgnoringStopAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartTaskIgnoringStopAsync(ShortGrace);
        long begin = bench.Time.GetTimestamp();
        await subject.ShutdownAsync();
        TimeSpan taken = bench.Time.GetElapsedTime(begin);
        await subject.ExpectStoppedAsync("shutdown");

        // Timers may fire a little early.
        CaseContext.Require(
            taken > ShortGrace / 2,
            $"shutdown took {taken.TotalMilliseconds:0} ms, but the grace period is {ShortGrace.TotalMilliseconds} ms"
        );
        await subject.ExpectAsync("wait", CallOutcomeKind.Exited);
    }

    private static async Task ForceAsync(CaseContext bench, string call)
    {
        TaskUnderTest subject = await bench.StartTaskIgnoringStopAsync(LongGrace);
        await subject.ExpectAsync(call, CallOutcomeKind.Succeeded);
        await subject.ExpectStoppedAsync(call);
    }

    private static async Task LimitAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(ConformanceWork.UntilStopped with { ExceedsMemoryLimit = true });
        await subject.ExpectAsync("wait", CallOutcomeKind.Exited);
        await subject.ExpectStoppedAsync("wait");
    }
}
