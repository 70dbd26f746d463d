// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using TaskFilters = Swarm.Api.ListTasksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Waits until a service has converged, or until the tasks of a removed service have ended. Thread-safe.</summary>
/// <param name="services">Reads and explains services.</param>
/// <param name="tasks">Reads tasks.</param>
/// <param name="calls">Provides the connection and the clock.</param>
internal sealed class ServiceWaiter(ServiceOperations services, ObjectOperations<ClusterTask, TaskFilters> tasks, ApiCalls calls)
{
    // An explanation needs all tasks and nodes of the cluster. So it follows only after some time without a change, and then less and less often.
    private static readonly TimeSpan _firstExplanation = TimeSpan.FromSeconds(10);

    /// <summary>Waits until exactly the tasks of the current spec run. See <see cref="ServiceOperations.WaitAsync"/>.</summary>
    /// <param name="id">The id of the service.</param>
    /// <param name="options">Sets the timeout.</param>
    /// <param name="progress">Receives each change.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The progress at the end of the wait.</returns>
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
        while (true)
        {
            Service service = cache.All<Service>()[0];
            ClusterTask[] all = cache.All<ClusterTask>();
            ServiceProgress seen = ServiceProgress.Of(service, all);
            if (options.AcceptsRollback && seen.Phase == ServicePhase.RolledBack)
            {
                // All tasks run with the current spec.
                seen = seen with { Phase = ServicePhase.Converged, Reason = "" };
            }

            DateTimeOffset now = clock.Now;
            bool mayFinish = seen is not ({ Phase: ServicePhase.Converging } or { IsGrowing: true });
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

            if (seen is { Phase: ServicePhase.Canary, IsGrowing: false })
            {
                if (seen.PromoteAfter is null)
                {
                    return seen;
                }

                // The user has chosen this time, so it does not count for the timeout.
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
            ];

            // A canary update finishes the wait while most tasks are still outdated.
            int pending = mayFinish || service.HasActiveCanaries() ? 0 : all.Count(task => IsPending(service, task));
            await cache.WaitForChangeAsync(pending, limits.Min(), cancellationToken);
        }
    }

    /// <summary>Waits until no task of a removed service runs.</summary>
    /// <param name="id">The id of the service.</param>
    /// <param name="options">Sets the timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Completes when all tasks have ended.</returns>
    /// <exception cref="SwarmException">DeadlineExceeded: a task has not ended in time.</exception>
    public async Task WaitForEndAsync(string id, ServiceWaitOptions options, CancellationToken cancellationToken)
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
            // A task without a node does not run. The cluster deletes it.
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
                    $"the service is removed, but its task {ObjectNaming.GetName(running)} still runs after {Seconds(waited)} s. "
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

    // The tasks themselves do not say why a node does not start them, or why a global service has no tasks.
    private static bool NeedsExplanation(ServiceProgress seen) =>
        seen.Phase == ServicePhase.Converging && (seen.Reason.Length == 0 || seen.Desired == 0);

    private async Task<ServiceStory?> ExplainAsync(string id, CancellationToken cancellationToken)
    {
        try
        {
            return await services.ExplainAsync(id, cancellationToken);
        }
        catch (SwarmException)
        {
            // The progress is still known.
            return null;
        }
    }

    private static SwarmException CreateError(ServiceProgress seen, ServiceStory? story, TimeSpan waited)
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
