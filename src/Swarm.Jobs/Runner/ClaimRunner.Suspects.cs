// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

// Extra reporting for claims suspected of crashing their previous host.
internal sealed partial class ClaimRunner
{
    /// <summary>Gets the descriptions of the cluster's quarantined work. Thread-safe.</summary>
    public IEnumerable<string> Quarantines =>
        Volatile.Read(ref _clusterProblems).Where(IsQuarantine).Select(static problem => UntrustedText.Sanitize(problem.Message));

    private static bool IsQuarantine(WorkProblem problem) => problem.Kind == WorkProblem.Types.Kind.Quarantined;

    private Task<ClaimCommand> RunWorkAsync(ClaimRun run) =>
        run.Claim.Crashes is { } crashes && (crashes.IsOnProbation || crashes.MustConfirmStart)
            ? RunSuspectAsync(run)
            : run.Work.RunAsync(run, this);

    private async Task<ClaimCommand> RunSuspectAsync(ClaimRun run)
    {
        if (run.Claim.Crashes.MustConfirmStart && !await ConfirmStartAsync(run))
        {
            return run.CreateRelease();
        }

        // The host measures the probation, because the leader notices a crash only seconds later.
        bool isJob = run.Work.Rules.IsJob;
        using ITimer probation = ReportAfter(CrashPolicy.GetProbation(run.Claim.Crashes.ProbationDoublings), isFinal: !isJob);
        using ITimer? stable = isJob ? ReportAfter(ClaimLimits.StableJobTime, isFinal: true) : null;
        ClaimCommand report = await run.Work.RunAsync(run, this);
        if (report.ActionCase == ClaimAction.Returned)
        {
            Reports.Report(CreateSurvival(isFinal: true));
        }

        return report;

        ClaimCommand CreateSurvival(bool isFinal) =>
            isFinal ? run.CreateReport().WithClearCrashes(new()) : run.CreateReport().WithSurvived(new());

        ITimer ReportAfter(TimeSpan time, bool isFinal) =>
            Mailbox.Time.CreateTimer(_ => Report(CreateSurvival(isFinal)), null, time, Timeout.InfiniteTimeSpan);
    }

    private async Task<bool> ConfirmStartAsync(ClaimRun run)
    {
        var response = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration stop = run.Cancellation.Token.Register(() => response.TrySetResult(new ClaimResult()));
        Reports.Report(run.CreateReport().WithStarting(new()), response);
        return (await response.Task).Code == 0 && run.Stop is null;
    }
}
