// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Tests that crash the agent at various points and restart it on the same storage.</summary>
internal static class CrashCases
{
    private const int Moments = 6;
    private const ConformanceFeatures Adoption = ConformanceFeatures.Adoption;
    private const ConformanceFeatures Exits = ConformanceFeatures.Adoption | ConformanceFeatures.Exits;

    public static void AddTo(CaseList cases)
    {
        foreach (string call in new[] { "prepare", "start", "shutdown", "terminate", "remove" })
        {
            cases.Add(
                Adoption,
                $"Crash_During{char.ToUpperInvariant(call[0])}{call[1..]}_TaskContinues",
                $"If the agent crashes during {call}, the next agent resumes the task. The work is started at most once.",
                bench => CrashDuringCallAsync(bench, call)
            );
        }

        cases.Add(
            Adoption,
            "Crash_Repeated_WorkContinues",
            "After any number of agent crashes, exactly one instance of the work is still running.",
            CrashRepeatedlyAsync
        );
        cases.Add(
            Exits,
            "Crash_WorkEndedMeanwhile_ExitCodeIsKnown",
            "If work exits while no agent is running, its exit code is still reported.",
            bench => ExitWhileAgentDownAsync(bench, waitsFirst: false)
        );
        cases.Add(
            Exits,
            "Crash_AfterTheEnd_ExitCodeIsKnown",
            "If work exited before the agent crashed, its exit code is still reported.",
            bench => ExitWhileAgentDownAsync(bench, waitsFirst: true)
        );
        if ((cases.Features & Adoption) == 0)
        {
            cases.Add(
                "Crash_WorkIsLost_IsNotReportedAsSuccess",
                "If running work died with the agent, the next agent's wait fails. Otherwise, the task would be reported as COMPLETE.",
                LostAsync
            );
        }

        cases.Add(
            "Reconcile_UnknownTasks_AreEndedAndRemoved",
            "Work for unknown tasks is stopped and removed. Work for known tasks keeps running.",
            ReconcileAsync
        );
    }

    private static async Task CrashDuringCallAsync(CaseContext bench, string call)
    {
        TimeSpan whole = TimeSpan.Zero;
        for (int moment = 0; moment <= Moments; moment++)
        {
            TaskUnderTest subject = bench.NewTask();
            await subject.RunUpToAsync(call);
            using var dies = new CancellationTokenSource();
            long begin = bench.Time.GetTimestamp();
            Task under = subject.Begin(call, dies.Token);
            if (moment == 0)
            {
                // Let the first call finish to measure how long it takes.
                await bench.WaitForCompletionAsync(call, under);
                whole = bench.Time.GetElapsedTime(begin);
            }
            else
            {
                await Task.Delay(whole * (moment - 1) / Moments, bench.Time, bench.Cancellation);
            }

            dies.Cancel();
            await bench.CrashAsync(under);
            await subject.ContinueAsync(call, firstStart: CallOutcomeKind.Succeeded | CallOutcomeKind.AlreadyStarted);
        }
    }

    private static async Task CrashRepeatedlyAsync(CaseContext bench)
    {
        TaskUnderTest[] subjects = [await bench.StartNewTaskAsync(), await bench.StartNewTaskAsync()];
        for (int times = 0; times < 3; times++)
        {
            await bench.CrashAsync();
            foreach (TaskUnderTest subject in subjects)
            {
                await subject.ExpectAsync("start", CallOutcomeKind.AlreadyStarted);
                await subject.ExpectRunningAsync();
            }
        }

        var wait = PendingWait.Begin(bench, subjects[0]);
        await bench.WaitBrieflyAsync();
        wait.ExpectPending();
        await subjects[0].ShutdownAsync();
        await subjects[0].ExpectStoppedAsync("shutdown");
        await wait.ExpectCompletionAsync();
        await subjects[1].ExpectRunningAsync();
    }

    private static async Task ExitWhileAgentDownAsync(CaseContext bench, bool waitsFirst)
    {
        const int code = 7;
        TaskUnderTest subject = await bench.StartNewTaskAsync(ConformanceWork.UntilStopped with { ExitCode = code });
        if (waitsFirst)
        {
            await subject.ExpectExitAsync(code);
        }

        for (int times = 0; times < 2; times++)
        {
            await bench.CrashAsync();
            await subject.ExpectAsync("start", CallOutcomeKind.AlreadyStarted);
            await subject.ExpectExitAsync(code);
        }

        WorkObservation seen = await subject.ObserveAsync();
        CaseContext.Require(seen.Starts is null or 1, $"the work was started {seen.Starts} times, but expected once");
    }

    // The restarted agent has the task stored as RUNNING, so its first call is wait.
    private static async Task LostAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync();
        await subject.ExpectRunningAsync();
        await bench.CrashAsync();
        CaseContext.Require(
            (await subject.ObserveAsync()).Running == 0,
            "the work is still running after the crash. Stop it in DetachAsync, or add ConformanceFeatures.Adoption to the target"
        );
        await subject.ExpectAsync("wait", CallOutcomeKind.Exited | CallOutcomeKind.Fatal);
    }

    private static async Task ReconcileAsync(CaseContext bench)
    {
        TaskUnderTest kept = await bench.StartNewTaskAsync();
        TaskUnderTest unknown = await bench.StartNewTaskAsync();
        TaskUnderTest prepared = bench.NewTask();
        await prepared.PrepareAsync();
        if (bench.Has(Adoption))
        {
            await bench.CrashAsync();
        }
        else
        {
            await kept.ReopenAsync();
            await unknown.ReopenAsync();
            await prepared.ReopenAsync();
        }

        for (int times = 0; times < 2; times++)
        {
            await bench.ExpectSuccessAsync("ReconcileAsync", bench.Executor.ReconcileAsync([kept.Task.Id, "not-here"], bench.Cancellation));
            await unknown.ExpectRemovedAsync("reconcile");
            await prepared.ExpectRemovedAsync("reconcile");
            await kept.ExpectRunningAsync();
        }

        await kept.ShutdownAsync();
        await kept.ExpectStoppedAsync("shutdown");
    }
}
