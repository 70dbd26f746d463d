// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>
/// Polls the outboxes for a context type. Each tenant has its own loop, so a slow or failing database doesn't delay the others.
/// </summary>
internal sealed class OutboxRelay<TContext>(
    IEnumerable<OutboxState> states,
    IEnumerable<OutboxDatabases> databases,
    JobPipeline pipeline,
    TimeProvider time,
    ILogger<JobOutbox> logger
) : BackgroundService
    where TContext : DbContext
{
    private readonly OutboxState _state = states.Single(static outbox => outbox.Context == typeof(TContext));
    private readonly OutboxDatabases _databases = databases.Single(static outbox => outbox.Context == typeof(TContext));
    private readonly SortedDictionary<string, Task> _tenantLoops = new(StringComparer.Ordinal);
    private volatile SortedSet<string> _tenants = new(StringComparer.Ordinal);
    private Task? _work;

    public override Task? ExecuteTask => _work;

    // The base class would switch to the thread pool, which simulations can't control. Leader-only services are stopped through the token
    // passed to StartAsync.
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _work = ExecuteAsync(cancellationToken);
        return Task.CompletedTask;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        string name = typeof(TContext).Name;
        if (_databases.Options.ListTenants is null)
        {
            await RelayAsync(name, tenant: "", static () => true, stoppingToken);
        }
        else
        {
            await PollAsync(name, static () => true, () => UpdateTenantsAsync(stoppingToken), stoppingToken);
            foreach (Task loop in _tenantLoops.Values)
            {
                await loop;
            }
        }

        stoppingToken.ThrowIfCancellationRequested();
    }

    private async Task<PollResult> UpdateTenantsAsync(CancellationToken stop)
    {
        _tenants = await _databases.ListTenantsAsync(stop);
        foreach (string removed in _tenantLoops.Keys.Where(name => _tenantLoops[name].IsCompleted).ToList())
        {
            _tenantLoops.Remove(removed);
        }

        foreach (string tenant in _tenants.Where(name => !_tenantLoops.ContainsKey(name)))
        {
            string outbox = $"{typeof(TContext).Name} (tenant '{tenant}')";
            _tenantLoops.Add(tenant, RelayAsync(outbox, tenant, () => _tenants.Contains(tenant), stop));
        }

        return default;
    }

    private Task RelayAsync(string outbox, string tenant, Func<bool> isActive, CancellationToken stop)
    {
        var reader = new OutboxReader(pipeline, time);
        long? checkedAt = null;
        return PollAsync(outbox, isActive, () => _databases.UseAsync(tenant, ReadAsync), stop);

        async Task<PollResult> ReadAsync(DbContext context)
        {
            // Enqueuing checks this too, but possibly as another database role, or before the policy was added.
            if (checkedAt is not { } last || time.GetElapsedTime(last) >= OutboxDatabases.RecheckInterval)
            {
                await OutboxDatabases.RequireNoRowSecurityAsync(context, stop);
                checkedAt = time.GetTimestamp();
            }

            return new(await reader.RelayAsync(context, stop), reader.Problem);
        }
    }

    private async Task PollAsync(string outbox, Func<bool> isActive, Func<Task<PollResult>> poll, CancellationToken stop)
    {
        await Task.Yield();
        try
        {
            while (isActive())
            {
                PollResult result = default;
                try
                {
                    result = await poll();
                    Report(outbox, result.Problem, error: null);
                }
                catch (Exception e) when (!stop.IsCancellationRequested)
                {
                    Report(outbox, e.Message, e);
                }

                await Task.Delay(result.HasMore ? TimeSpan.Zero : _databases.Options.PollInterval, time, stop);
            }
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // Some providers report cancellation with their own exception types.
        }
        finally
        {
            _state.SetProblem(outbox, null);
        }
    }

    private void Report(string outbox, string? cause, Exception? error)
    {
        string? problem = cause is null ? null : $"jobs are waiting in the outbox for {outbox}: {cause}";
        if (!_state.SetProblem(outbox, problem))
        {
            return;
        }

        if (problem is null)
        {
            OutboxLog.OutboxRecovered(logger, outbox);
        }
        else
        {
            OutboxLog.OutboxBlocked(logger, problem, error);
        }
    }

    private readonly record struct PollResult(bool HasMore, string? Problem);
}

/// <summary>Outbox log messages. Event IDs and names are part of the public contract.</summary>
internal static partial class OutboxLog
{
    [LoggerMessage(EventId = 1401, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void OutboxBlocked(ILogger logger, string problem, Exception? error);

    [LoggerMessage(EventId = 1402, Level = LogLevel.Information, Message = "the outbox for {Context} recovered")]
    public static partial void OutboxRecovered(ILogger logger, string context);

    [LoggerMessage(
        EventId = 1403,
        Level = LogLevel.Warning,
        Message = "discarded {Count} jobs in {Context}, because their transaction completed without saving them"
    )]
    public static partial void JobsDiscarded(ILogger logger, int count, string context);
}
