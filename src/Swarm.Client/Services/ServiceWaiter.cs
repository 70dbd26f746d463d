// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;
using TaskFilters = Swarm.Api.ListTasksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Waits for a service to converge, or for a removed service's tasks to stop. Thread-safe.</summary>
/// <param name="services">Reads and explains services.</param>
/// <param name="tasks">Reads tasks.</param>
/// <param name="calls">Provides the connection and the clock.</param>
internal sealed class ServiceWaiter(ServiceOperations services, ObjectOperations<ClusterTask, TaskFilters> tasks, ApiCalls calls)
{
    // Explaining a stall reads every task and node in the cluster, so do it only after this long without progress, and then back off.
    private static readonly TimeSpan _firstExplanation = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the running tasks match the current spec. See <see cref="ServiceOperations.WaitAsync"/>.</summary>
    /// <param name="id">The service ID.</param>
    /// <param name="options">The timeout and other wait options.</param>
    /// <param name="progress">Receives each change.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The final progress.</returns>
    public async Task<ServiceProgress> WaitForConvergenceAsync(
        string id,
        ServiceWaitOptions options,
        IProgress<ServiceProgress>? progress,
        CancellationToken cancellationToken
    )
    {
        options.Validate();
        var clock = new MonotonicClock(calls.Time);
        DateTimeOffset start = clock.Now;
        DateTimeOffset? convergedAt = null;
        ServiceProgress? reported = null;
        ServiceProgress? last = null;
        DateTimeOffset changedAt = start;
        TimeSpan nextExplanation = _firstExplanation;
        string explanation = "";
        TimeSpan canaryTime = TimeSpan.Zero;
        using var cache = new WaitCache(
            calls,
            id,
            async token => [await services.ResolveAsync(id, token), .. await tasks.ListAsync(new() { ServiceIds = { id } }, token)],
            _ => [WaitCache.Entry("service", new SelectBy { Id = id }), WaitCache.Entry("task", new SelectBy { ServiceId = id })]
        );
        await cache.ReadAsync(cancellationToken);
        HashSet<string> oldFailures =
        [
            .. cache.All<ClusterTask>().Where(static t => t.ObservedState().IsTerminal()).Select(static t => t.Id),
        ];

        // A replacement that is already prepared can still fail because of an image that has since been fixed.
        HashSet<string> oldRetries =
        [
            .. cache
                .All<ClusterTask>()
                .Where(static t => t.GetRestarts() > 0 && t.ObservedState() >= TaskState.Ready)
                .Select(static t => t.Id),
        ];
        TimeSpan nextSetupCheck = SetupCheck.Delay;
        (string Reason, int Failures) lastChecked = ("", 0);
        while (true)
        {
            Service service = cache.All<Service>()[0];
            ClusterTask[] all = cache.All<ClusterTask>();
            ServiceProgress seen = ServiceProgress.Of(service, all);
            if (options.AllowRollback && seen.Phase == ServicePhase.RolledBack)
            {
                // After a completed rollback, all tasks are running the current spec.
                seen = seen with { Phase = ServicePhase.Converged, Reason = "" };
            }

            DateTimeOffset now = clock.Now;
            bool mayFinish = seen.Phase != ServicePhase.Converging && !seen.IsGrowing;
            if (!cache.IsConfirmed && ((mayFinish && seen != last) || now - start - canaryTime >= options.Timeout))
            {
                await cache.ReadAsync(cancellationToken);
                continue;
            }

            if (seen != last)
            {
                last = seen;
                changedAt = now;
                nextExplanation = _firstExplanation;
                explanation = "";
            }
            else if (NeedsExplanation(seen) && now - changedAt >= nextExplanation)
            {
                nextExplanation *= 2;
                explanation = (await ExplainAsync(id, cancellationToken))?.FindReason() ?? "";
            }

            seen = explanation.Length > 0 ? seen with { Reason = explanation } : seen;
            if (seen != reported)
            {
                progress?.Report(seen);
                reported = seen;
            }

            bool isStuck = seen.Phase == ServicePhase.Converging && seen.Reason.Length > 0;
            (string Reason, int Failures) symptoms = (seen.Reason, all.Count(static t => t.ObservedState() == TaskState.Rejected));
            if (isStuck)
            {
                ThrowIfFailingRepeatedly(service, Array.FindAll(all, t => !oldFailures.Contains(t.Id) && !oldRetries.Contains(t.Id)));
            }

            if (isStuck && now - start >= nextSetupCheck)
            {
                nextSetupCheck = now - start + SetupCheck.Delay;
                lastChecked = symptoms;
                await ThrowIfUnsupportedAsync(service, all.ExceptBy(oldFailures, static t => t.Id), cancellationToken);
            }

            if (seen.Phase == ServicePhase.Canary && !seen.IsGrowing)
            {
                if (seen.PromoteAfter is null)
                {
                    return seen;
                }

                // The promotion delay is intentional, so it does not count toward the timeout.
                canaryTime = seen.PromoteAfter.Value;
            }

            convergedAt = seen.Phase == ServicePhase.Converged ? convergedAt ?? now : null;
            if (now - convergedAt >= options.StableFor)
            {
                return seen;
            }

            if (
                now - start - canaryTime >= options.Timeout
                || seen.Phase is not (ServicePhase.Converging or ServicePhase.Converged or ServicePhase.Canary)
            )
            {
                throw CreateError(seen, await ExplainAsync(id, cancellationToken), now - start);
            }

            now = clock.Now;
            TimeSpan[] limits =
            [
                GetRemaining(options.Timeout, now - start - canaryTime),
                convergedAt is { } since ? GetRemaining(options.StableFor, now - since) : TimeSpan.MaxValue,
                NeedsExplanation(last) ? GetRemaining(nextExplanation, now - changedAt) : TimeSpan.MaxValue,
                isStuck && symptoms != lastChecked ? GetRemaining(nextSetupCheck, now - start) : TimeSpan.MaxValue,
            ];

            // During a canary update, the wait can complete while most tasks are still outdated.
            int pending = mayFinish || service.HasActiveCanaries() ? 0 : all.Count(task => IsPending(service, task));
            await cache.WaitForChangeAsync(pending, limits.Min(), cancellationToken);
        }
    }

    /// <summary>Waits for a removed service's tasks to stop.</summary>
    /// <param name="id">The service ID.</param>
    /// <param name="options">The options that specify the timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the service's tasks have stopped.</returns>
    /// <exception cref="SwarmException">A task did not stop in time (DeadlineExceeded).</exception>
    public async Task WaitForRemovalAsync(string id, ServiceWaitOptions options, CancellationToken cancellationToken)
    {
        var clock = new MonotonicClock(calls.Time);
        DateTimeOffset start = clock.Now;
        using var cache = new WaitCache(
            calls,
            subjectId: null,
            async token => await tasks.ListAsync(new() { ServiceIds = { id } }, token),
            _ => [WaitCache.Entry("task", new SelectBy { ServiceId = id })]
        );
        await cache.ReadAsync(cancellationToken);
        while (true)
        {
            // Ignore unassigned tasks: they are not running, and the cluster deletes them.
            ClusterTask[] left = [.. cache.All<ClusterTask>().Where(static t => t.NodeId.Length > 0 && !t.ObservedState().IsTerminal())];
            if (left is not [{ } running, ..])
            {
                return;
            }

            TimeSpan waited = clock.Now - start;
            if (waited >= options.Timeout)
            {
                throw new SwarmException(
                    SwarmErrorCode.DeadlineExceeded,
                    $"the service was removed, but its task {ObjectNaming.GetName(running)} is still running after {Seconds(waited)} s. "
                        + $"Check whether node {running.NodeId} is READY"
                );
            }

            await cache.WaitForChangeAsync(left.Length, options.Timeout - waited, cancellationToken);
        }
    }

    // The canary time can make the elapsed time negative, which would overflow with a limit of TimeSpan.MaxValue.
    private static TimeSpan GetRemaining(TimeSpan limit, TimeSpan elapsed) => elapsed > TimeSpan.Zero ? limit - elapsed : limit;

    private static bool IsPending(Service service, ClusterTask task) =>
        task.DesiredState <= TaskState.Complete
        && !task.ObservedState().IsTerminal()
        && (task.ObservedState() < TaskState.Running || service.IsBatchJob() || !ServiceProgress.IsCurrent(service, task));

    // Task statuses do not show why a node has not started a task, or why a global service has no tasks.
    private static bool NeedsExplanation(ServiceProgress seen) =>
        seen.Phase == ServicePhase.Converging && (seen.Reason.Length == 0 || seen.Desired == 0);

    private static void ThrowIfFailingRepeatedly(Service service, ClusterTask[] known)
    {
        if (SetupCheck.FindRepeatedFailure(service, known) is { } failed)
        {
            string error = UntrustedText.Sanitize(failed.Status.Err).TrimEnd('.');
            throw CreateUnsupportedError(service, $"its tasks cannot start: {error}. {Advice.ForFailure(failed)}");
        }
    }

    private static SwarmException CreateUnsupportedError(Service service, string problem) =>
        new(SwarmErrorCode.FailedPrecondition, $"service {ObjectNaming.GetName(service)}: {problem}")
        {
            Reason = ServiceOperations.UnsupportedReason,
        };

    private async Task ThrowIfUnsupportedAsync(Service service, IEnumerable<ClusterTask> known, CancellationToken cancellationToken)
    {
        IReadOnlyList<Node> nodes;
        try
        {
            nodes = await new NodeOperations(calls).ListAsync(cancellationToken: cancellationToken);
        }
        catch (SwarmException)
        {
            // The check is retried, and the wait reports a lasting outage itself.
            return;
        }

        if (SetupCheck.FindProblem(service, known, nodes) is { } problem)
        {
            throw CreateUnsupportedError(service, problem);
        }
    }

    private async Task<ServiceExplanation?> ExplainAsync(string id, CancellationToken cancellationToken)
    {
        try
        {
            return await services.ExplainAsync(id, cancellationToken);
        }
        catch (SwarmException)
        {
            // The explanation is optional. Progress can be reported without it.
            return null;
        }
    }

    private static SwarmException CreateError(ServiceProgress seen, ServiceExplanation? story, TimeSpan waited)
    {
        string found = NeedsExplanation(seen) ? story?.FindReason() ?? "" : "";
        string reason = found.Length > 0 ? found : seen.Reason;
        string advice = story?.FindAdvice() is { Length: > 0 } help ? ". " + help : "";
        string? state = seen.Phase switch
        {
            ServicePhase.Paused => " is paused",
            ServicePhase.RolledBack => " was rolled back",
            ServicePhase.Stopped => "",
            _ => null,
        };
        if (state is not null)
        {
            return new SwarmException(SwarmErrorCode.FailedPrecondition, $"service {seen.Name}{state}: {reason}{advice}");
        }

        reason = reason.Length == 0 ? "" : $" ({reason})";
        string goal = seen.IsBatchJob ? "have completed" : "are running";
        goal += !seen.IsBatchJob && seen.Running > seen.Updated ? " with the new spec" : "";
        return new SwarmException(
            SwarmErrorCode.DeadlineExceeded,
            $"service {seen.Name}: {seen.Updated}/{seen.Desired} tasks {goal} after {Seconds(waited)} s{reason}{advice}"
        );
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("0", CultureInfo.InvariantCulture);
}
