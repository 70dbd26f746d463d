// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Spectre.Console;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Flags that control waiting for services to converge. In a terminal, commands wait and show live progress, like <c>docker service</c>.
/// Otherwise, for compatibility with SwarmKit scripts, they wait only on request and print one line per change.
/// </summary>
internal sealed class WaitFlags
{
    private static readonly TimeSpan _stableFor = TimeSpan.FromSeconds(5);

    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Wait for the service to converge, showing progress (default in a terminal)",
    };

    private readonly Option<bool?> _detach = new("--detach", "-d") { Description = "Do not wait for the service (default in scripts)" };

    private readonly Option<bool> _quiet = new("--quiet", "-q") { Description = "Suppress progress output" };

    private readonly Option<TimeSpan?> _timeout = Flag.Duration("--wait-timeout", "Maximum time to wait (default 5m0s)");

    /// <summary>Creates the flags.</summary>
    public WaitFlags() =>
        _detach.Validators.Add(result =>
        {
            if (result.GetValue(_detach) == true && result.GetValue(_wait))
            {
                result.AddError("use --wait or --detach, not both");
            }
        });

    /// <summary>Gets the flags to add to a command.</summary>
    public IEnumerable<Symbol> Symbols => [_wait, _detach, _quiet, _timeout];

    /// <summary>Waits until services have converged, unless the command is detached.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="serviceIds">The IDs of the services to wait for.</param>
    /// <returns>A task that completes when all services have converged.</returns>
    /// <exception cref="SwarmException">A service did not converge in time, or its update failed.</exception>
    public Task WaitAsync(Invocation run, params IReadOnlyCollection<string> serviceIds) => WaitAsync(run, serviceIds, static _ => false);

    /// <summary>Waits until services have converged, unless the command is detached. A single timeout covers all services.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="serviceIds">The IDs of the services to wait for.</param>
    /// <param name="isUnchanged">
    /// Returns whether the command left a service unchanged, in which case an earlier rollback is not an error.
    /// </param>
    /// <returns>A task that completes when all services have converged.</returns>
    /// <exception cref="SwarmException">
    /// A service did not converge in time, or its update failed. If several fail, the last error is thrown and the rest are printed.
    /// </exception>
    public async Task WaitAsync(Invocation run, IReadOnlyCollection<string> serviceIds, Func<string, bool> isUnchanged)
    {
        if (!IsWaiting(run) || serviceIds.Count == 0)
        {
            return;
        }

        TimeSpan timeout = run.Get(_timeout) ?? new ServiceWaitOptions().Timeout;
        Cli.Require(timeout > TimeSpan.Zero, "--wait-timeout must be greater than 0s");
        string[] ids = [.. serviceIds.Distinct(StringComparer.Ordinal)];
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        SwarmException?[] results;
        try
        {
            // Wait concurrently so that all services share the same deadline.
            results = await ReportAsync(run, ids, progress => Task.WhenAll(ids.Select(id => WaitForAsync(id, progress))));
            string[] converged = stop.IsCancellationRequested ? [] : [.. ids.Where((_, index) => results[index] is null)];
            results = [.. results, await TryAsync(() => WarnAboutTasksAsync(run, converged))];
        }
        catch (OperationCanceledException)
        {
            await run.Cli.Error.WriteLineAsync("The operation continues in the background.");
            throw;
        }

        SwarmException[] errors = [.. results.OfType<SwarmException>().DistinctBy(static e => e.Message)];
        foreach (SwarmException error in errors.SkipLast(1))
        {
            await run.Cli.Error.WriteLineAsync("Error: " + error.Message);
        }

        if (errors.Length > 0)
        {
            throw errors[^1];
        }

        async Task<SwarmException?> WaitForAsync(string id, IProgress<ServiceProgress>? progress)
        {
            var options = new ServiceWaitOptions
            {
                Timeout = timeout,
                StableFor = _stableFor,
                AllowRollback = isUnchanged(id),
            };
            try
            {
                SwarmException? error = await TryAsync(() => run.Client.Services.WaitAsync(id, options, progress, stop.Token));
                if (error?.Reason == ServiceOperations.UnsupportedReason)
                {
                    // The services that depend on this one would wait until the timeout.
                    await stop.CancelAsync();
                }

                return error;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested && !run.Cancellation.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    /// <summary>Formats a service's progress on one line.</summary>
    /// <param name="progress">The progress to format.</param>
    internal static string Line(ServiceProgress progress)
    {
        string state = progress.Phase switch
        {
            ServicePhase.Converged => progress.Reason.Length == 0 ? "converged" : $"converged ({progress.Reason})",
            ServicePhase.Paused => $"paused: {progress.Reason}",
            ServicePhase.RolledBack => $"rolled back: {progress.Reason}",
            ServicePhase.Canary when progress.PromoteAfter is null =>
                $"canary: continue with 'swarmctl service promote {progress.Name}', or roll back with 'swarmctl service rollback "
                    + $"{progress.Name}'",
            ServicePhase.Canary => $"canary: {progress.Reason}",
            ServicePhase.Stopped => $"stopped: {progress.Reason}",
            _ => progress.Reason.Length == 0 ? "converging" : $"converging ({progress.Reason})",
        };
        if (progress.IsBatchJob)
        {
            string detail = progress.Phase == ServicePhase.Converged ? progress.Reason : state;
            string counts = $"{progress.Name}: {progress.Updated}/{progress.Desired} completed, {progress.Running} running";
            return detail.Length > 0 ? $"{counts}, {detail}" : counts;
        }

        string updated = progress.Updated == progress.Running ? "" : $"{progress.Updated}/{progress.Desired} updated, ";
        return $"{progress.Name}: {updated}{progress.Running}/{progress.Desired} running, {state}";
    }

    private bool IsWaiting(Invocation run)
    {
        bool detach = run.Get(_detach) ?? !run.Cli.IsLive;
        return run.Get(_wait) || !detach;
    }

    // Capture the error so that the other services continue and the user sees every problem.
    private static async Task<SwarmException?> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return null;
        }
        catch (SwarmException e)
        {
            return e;
        }
    }

    // Even running tasks may have unreachable ports, or data in anonymous volumes that could be lost.
    private static async Task WarnAboutTasksAsync(Invocation run, string[] serviceIds)
    {
        foreach (string id in serviceIds)
        {
            await run.WarnAsync(await run.Client.Services.FindPortProblemsAsync(id, run.Cancellation));
            await run.WarnAsync(await run.Client.Services.FindAnonymousVolumesAsync(id, run.Cancellation));
        }
    }

    private Task<T> ReportAsync<T>(Invocation run, string[] serviceIds, Func<IProgress<ServiceProgress>?, Task<T>> wait)
    {
        if (run.Get(_quiet))
        {
            return wait(null);
        }

        if (run.Cli.IsLive)
        {
            return LiveAsync(serviceIds, wait);
        }

        return wait(new Reporter<ServiceProgress>(p => run.Output.WriteLine(Line(p))));
    }

    private static Task<T> LiveAsync<T>(string[] serviceIds, Func<IProgress<ServiceProgress>?, Task<T>> wait) =>
        AnsiConsole
            .Progress()
            .Columns(new SpinnerColumn(), new ProgressBarColumn(), new TaskDescriptionColumn { Alignment = Justify.Left })
            .StartAsync(context =>
            {
                var bars = serviceIds.ToDictionary(static id => id, _ => context.AddTask("waiting"), StringComparer.Ordinal);
                return wait(
                    new Reporter<ServiceProgress>(p =>
                    {
                        ProgressTask bar = bars[p.ServiceId];
                        bar.MaxValue = Math.Max(p.Desired, 1);
                        bar.Value = p.Phase == ServicePhase.Converged ? bar.MaxValue : Math.Min(p.Updated, bar.MaxValue);
                        bar.Description = Markup.Escape(Line(p));
                    })
                );
            });
}
