// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Cancels each call before it starts and at several points while it runs. The call must complete, and retrying it must let the task
/// proceed.
/// </summary>
internal static class CancellationCases
{
    private const int Moments = 6;
    private const CallOutcomeKind SucceededOrCanceled = CallOutcomeKind.Succeeded | CallOutcomeKind.Canceled;
    private static readonly TimeSpan LongGrace = TimeSpan.FromHours(1);

    public static void AddTo(CaseList cases)
    {
        foreach (string call in new[] { "update", "prepare", "start", "shutdown", "terminate", "remove" })
        {
            cases.Add(
                $"Cancel_{char.ToUpperInvariant(call[0])}{call[1..]}_TaskCanContinue",
                $"A canceled {call} returns, and subsequent calls succeed. The work is started at most once.",
                bench => AtEveryMomentAsync(bench, call)
            );
        }

        cases.Add(
            "Cancel_Wait_WorkContinues",
            "A canceled wait completes as canceled. The work keeps running and can be waited on again.",
            WaitAsync
        );
        cases.Add(
            ConformanceFeatures.Kill,
            "Cancel_ShutdownWhileWorkIgnoresStop_EndsImmediately",
            "A canceled shutdown does not wait for the grace period. Terminate then kills the work.",
            IgnoringStopAsync
        );
    }

    private static async Task AtEveryMomentAsync(CaseContext bench, string call)
    {
        TimeSpan whole = await DurationAsync(bench, call);
        for (int moment = 0; moment <= Moments; moment++)
        {
            TaskUnderTest subject = await BeforeAsync(bench, call);
            using CancellationTokenSource cancel = moment == 0 ? new() : new(whole * moment / Moments, bench.Time);
            if (moment == 0)
            {
                cancel.Cancel();
            }

            CaseContext.Require(await subject.CallAsync(call, cancel.Token), SucceededOrCanceled, $"the canceled {call}");
            await subject.ContinueAsync(call, firstStart: CallOutcomeKind.Succeeded);
        }
    }

    private static async Task<TimeSpan> DurationAsync(CaseContext bench, string call)
    {
        TaskUnderTest subject = await BeforeAsync(bench, call);
        long begin = bench.Time.GetTimestamp();
        await subject.ExpectAsync(call, CallOutcomeKind.Succeeded);
        return bench.Time.GetElapsedTime(begin);
    }

    private static async Task<TaskUnderTest> BeforeAsync(CaseContext bench, string call)
    {
        TaskUnderTest subject = bench.NewTask();
        await subject.RunUpToAsync(call);
        return subject;
    }

    private static async Task WaitAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync();
        using var canceled = new CancellationTokenSource();
        canceled.Cancel();
        CaseContext.Require(
            await subject.CallAsync("wait", canceled.Token),
            CallOutcomeKind.Canceled,
            "the wait that was canceled before it started"
        );
        for (int times = 0; times < 3; times++)
        {
            var wait = PendingWait.Begin(bench, subject);
            await subject.ExpectRunningAsync();
            await wait.CancelAsync();
        }

        await bench.WaitBrieflyAsync();
        await subject.ExpectRunningAsync();
        var last = PendingWait.Begin(bench, subject);
        await subject.ShutdownAsync();
        await last.ExpectCompletionAsync();
    }

    private static async Task IgnoringStopAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartTaskIgnoringStopAsync(LongGrace);
        using var cancel = new CancellationTokenSource();
        Task shutdown = subject.Begin("shutdown", cancel.Token);
        await bench.WaitBrieflyAsync();
        CaseContext.Require(
            !shutdown.IsCompleted,
            "shutdown completed before the grace period elapsed, even though the work ignores the stop request"
        );
        cancel.Cancel();
        await bench.WaitForCompletionAsync("the canceled shutdown", shutdown);
        CaseContext.Require(CallOutcome.Of(shutdown), CallOutcomeKind.Canceled, "the canceled shutdown");
        await subject.TerminateAsync();
        await subject.ExpectStoppedAsync("terminate");
    }
}
