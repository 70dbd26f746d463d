// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Runs a hosted service for each key that this host owns. Leader-only work has a single key.</summary>
/// <param name="id">The work id.</param>
/// <param name="options">The validated options.</param>
/// <param name="runAsync">Runs the application code until it completes or the run is canceled.</param>
internal sealed class KeyedWork(string id, KeyedWorkOptions options, Func<ClaimRun, ClaimRunner, Task> runAsync)
    : ClaimWork(new WorkOffer { Work = id, Shards = (uint)options.Shards })
{
    // Running for this long resets the backoff.
    private static readonly TimeSpan StableTime = TimeSpan.FromMinutes(10);

    // A stopping host hands over its keys in batches. Slow keys must not exhaust its shutdown timeout.
    private static readonly TimeSpan MaxHandoverTime = TimeSpan.FromSeconds(3);

    public override TimeSpan ShutdownGrace => Rules.HasManyKeys ? MaxHandoverTime : TimeSpan.Zero;

    public override int MaxStarting => options.MaxStarting;

    /// <summary>Runs a hosted service in a new scope that provides the context.</summary>
    public static async Task RunServiceAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T, TContext>(
        IServiceProvider services,
        TContext context,
        ClaimRun run,
        ClaimRunner runner
    )
        where T : class, IHostedService
        where TContext : class
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        try
        {
            await HostedWork.RunAsync<T, TContext>(scope.ServiceProvider, context, OnStarted, run.Cancellation.Token);
        }
        finally
        {
            runner.LocalKeys.Remove(run);
        }

        void OnStarted(IHostedService service)
        {
            runner.LocalKeys.Add(run, service);
            runner.OnStarted(run);
        }
    }

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        TimeProvider time = runner.Mailbox.Time;
        long started = time.GetTimestamp();
        if (Rules.IsLogged)
        {
            ClaimLog.WorkStarting(runner.Logger, ClaimIds.GetName(Offer.Work), run.Claim.FencingToken);
        }

        try
        {
            await runner.RunApplicationCodeAsync(run, () => runAsync(run, runner));
        }
        catch (OperationCanceledException) when (run.Stop is not null)
        {
            // Expected after a stop request.
        }
        catch (Exception e) when (e is not ClaimLostException)
        {
            uint failures = time.GetElapsedTime(started) < StableTime ? run.Claim.Failures + 1 : 1;
            TimeSpan backoff = ExponentialBackoff.GetDelay(options.RestartDelay, options.MaxRestartDelay, (int)failures);

            // Some libraries throw a custom exception on cancellation, which must not delay the next owner.
            TimeSpan delay = run.Stop is null ? backoff : TimeSpan.Zero;
            return await runner.ReportFailureAsync(run, () =>
            {
                ClaimLog.WorkFailed(runner.Logger, ClaimIds.Describe(run.Claim), GoDuration.Describe(delay), e);
                return run.CreateFailure(e, failures, delay);
            });
        }

        return run.Stop is null ? run.CreateReport().WithReturned(new()) : run.CreateReport().WithReleased(new() { ClearsFailures = true });
    }
}
