// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>Moves the rows of an outbox to the cluster, in their order. It deletes a row only after a quorum has stored its job.</summary>
internal sealed class OutboxRelay<TContext>(
    IEnumerable<OutboxState> outboxes,
    IServiceScopeFactory scopes,
    JobPipeline pipeline,
    TimeProvider time,
    ILogger<JobOutbox> logger
) : BackgroundService
    where TContext : DbContext
{
    private const int MaxRows = 200;

    // After this time, the relay tries the rejected rows and the full queues again.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private readonly OutboxState _state = outboxes.Single(static outbox => outbox.Context == typeof(TContext));

    // If the database fails after the enqueue, these rows must not be sent again, however long it stays down.
    private readonly List<long> _sent = [];
    private readonly Dictionary<string, string> _fullQueues = [];
    private Task? _work;
    private long? _lastRetry;
    private long _lastRejectedId;
    private string? _rejection;

    public override Task? ExecuteTask => _work;

    // The base class would move to the thread pool, where a simulation cannot follow. Leader-only work stops by the token of its start.
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _work = ExecuteAsync(cancellationToken);
        return Task.CompletedTask;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Yield();
        try
        {
            while (true)
            {
                bool hasMore = false;
                try
                {
                    hasMore = await RelayAsync(stoppingToken);
                    Report(_fullQueues.Values.FirstOrDefault() ?? _rejection, error: null);
                }
                catch (Exception e) when (!stoppingToken.IsCancellationRequested)
                {
                    Report(e.Message, e);
                }

                await Task.Delay(hasMore ? TimeSpan.Zero : _state.PollInterval, time, stoppingToken);
            }
        }
        finally
        {
            _state.Problem = null;
        }
    }

    private async Task<bool> RelayAsync(CancellationToken stop)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        DbSet<OutboxRow> table = scope.ServiceProvider.GetRequiredService<TContext>().Set<OutboxRow>();
        await DeleteSentAsync(table, stop);
        if (_lastRetry is not { } last || time.GetElapsedTime(last) >= RetryInterval)
        {
            _fullQueues.Clear();
            await RetryRejectedAsync(table, stop);
            _lastRetry = time.GetTimestamp();
        }

        string[] full = [.. _fullQueues.Keys];
        List<OutboxRow> rows = await ReadAsync(table.Where(row => row.Error == null && !full.Contains(row.Queue)), stop);
        await SendAllAsync(table, rows, stop);
        return rows.Count > 0;
    }

    // Each call continues behind the rows of the last one. So many rows that stay rejected hide no others.
    private async Task RetryRejectedAsync(DbSet<OutboxRow> table, CancellationToken stop)
    {
        long after = _lastRejectedId;
        List<OutboxRow> rows = await ReadAsync(table.Where(row => row.Error != null && row.Id > after), stop);
        _lastRejectedId = rows.Count == MaxRows ? rows[^1].Id : 0;
        _rejection = after == 0 ? null : _rejection;
        await SendAllAsync(table, rows, stop);
    }

    private static Task<List<OutboxRow>> ReadAsync(IQueryable<OutboxRow> rows, CancellationToken stop) =>
        rows.AsNoTracking().OrderBy(static row => row.Id).Take(MaxRows).ToListAsync(stop);

    private async Task SendAllAsync(DbSet<OutboxRow> table, List<OutboxRow> rows, CancellationToken stop)
    {
        if (rows.Count == 0)
        {
            return;
        }

        await pipeline.WaitForStartAsync(stop);
        List<Task<string?>> calls = rows.ConvertAll(row => SendAsync(row, stop));
        foreach (Task call in calls)
        {
            try
            {
                await call;
            }
            catch (Exception)
            {
                // It is thrown below, after all calls have ended.
            }
        }

        await DeleteSentAsync(table, stop);
        foreach ((OutboxRow row, Task<string?> call) in rows.Zip(calls))
        {
            if (await call is not { } error)
            {
                continue;
            }

            _rejection ??= $"the row {row.Id} stays, and is tried again. Delete it if its job is no longer wanted: {error}";
            if (row.Error != error)
            {
                await table.Where(other => other.Id == row.Id).ExecuteUpdateAsync(set => set.SetProperty(static r => r.Error, error), stop);
            }
        }
    }

    // Returns the reason if the cluster does not want this job. It throws if the cluster does not respond.
    private async Task<string?> SendAsync(OutboxRow row, CancellationToken stop)
    {
        try
        {
            await pipeline.RelayAsync(row.Command, stop);
            lock (_sent)
            {
                _sent.Add(row.Id);
            }

            return null;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted)
        {
            lock (_sent)
            {
                _fullQueues.TryAdd(row.Queue, $"the queue '{row.Queue}' has no room for more jobs");
            }

            return null;
        }
        catch (SwarmException e)
            when (e.Code is SwarmErrorCode.InvalidArgument or SwarmErrorCode.NotFound or SwarmErrorCode.FailedPrecondition)
        {
            return e.Message;
        }
    }

    private async Task DeleteSentAsync(DbSet<OutboxRow> table, CancellationToken stop)
    {
        if (_sent.Count > 0)
        {
            long[] ids = [.. _sent];
            await table.Where(row => ids.Contains(row.Id)).ExecuteDeleteAsync(stop);
            _sent.Clear();
        }
    }

    private void Report(string? cause, Exception? error)
    {
        string? problem = cause is null ? null : $"jobs wait in the outbox of {typeof(TContext).Name}: {cause}";
        if (problem is null && _state.Problem is not null)
        {
            OutboxLog.Continues(logger, typeof(TContext).Name);
        }
        else if (problem is not null && problem != _state.Problem)
        {
            OutboxLog.JobsWait(logger, problem, error);
        }

        _state.Problem = problem;
    }
}

/// <summary>Log messages of the outbox. Event ids and names are part of the public contract.</summary>
internal static partial class OutboxLog
{
    [LoggerMessage(EventId = 1401, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void JobsWait(ILogger logger, string problem, Exception? error);

    [LoggerMessage(EventId = 1402, Level = LogLevel.Information, Message = "the outbox of {Context} has no problem any more")]
    public static partial void Continues(ILogger logger, string context);
}
