// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>Moves one table's rows to the cluster in order, and deletes each once a quorum has stored its job. Not thread-safe.</summary>
internal sealed class OutboxReader(JobPipeline pipeline, TimeProvider time)
{
    private const int MaxRows = 200;

    // Applies to rejected rows and to job kinds that are full.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    // A missing predecessor may still arrive from another outbox or an open transaction.
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(5);

    // If the database fails after the enqueue, these rows must not be sent again, however long it stays down.
    private readonly List<long> _sent = [];
    private readonly Dictionary<string, string> _fullKinds = [];
    private long? _lastRetry;
    private long _lastRejectedId;
    private string? _rejection;
    private int _maxErrorLength;

    // Row ID watermarks give each rejected row one to two grace periods, without any per-row state.
    private long? _graceStart;
    private long _maxRejectedId;
    private long _maxAgingId;
    private long _maxOverdueId;

    public string? Problem => _fullKinds.Values.FirstOrDefault() ?? _rejection;

    /// <summary>Relays the next rows, and returns whether there may be more.</summary>
    public async Task<bool> RelayAsync(DbContext context, CancellationToken stop)
    {
        IQueryable<JobOutboxRow> table = context.Set<JobOutboxRow>().IgnoreQueryFilters();
        int? length = context.Set<JobOutboxRow>().EntityType.FindProperty(nameof(JobOutboxRow.Error))?.GetMaxLength();
        _maxErrorLength = length > 0 ? length.Value : ClaimLimits.MaxErrorLength;
        await DeleteSentAsync(table, stop);
        if (_lastRetry is not { } last || time.GetElapsedTime(last) >= RetryInterval)
        {
            _fullKinds.Clear();
            await RetryRejectedAsync(table, stop);
            _lastRetry = time.GetTimestamp();
        }

        string[] full = [.. _fullKinds.Keys];
        List<JobOutboxRow> rows = await ReadAsync(table.Where(row => row.Error == null && !full.Contains(row.Kind)), stop);
        await SendAllAsync(table, rows, stop);
        return rows.Count > 0;
    }

    // Pages through the rejected rows, so that those that keep failing cannot starve the rest.
    private async Task RetryRejectedAsync(IQueryable<JobOutboxRow> table, CancellationToken stop)
    {
        if (_graceStart is not { } start || time.GetElapsedTime(start) >= GracePeriod)
        {
            _maxOverdueId = _maxAgingId;
            _maxAgingId = _maxRejectedId;
            _graceStart = time.GetTimestamp();
        }

        long after = _lastRejectedId;
        List<JobOutboxRow> rows = await ReadAsync(table.Where(row => row.Error != null && row.Id > after), stop);
        _lastRejectedId = rows.Count == MaxRows ? rows[^1].Id : 0;
        _rejection = after == 0 ? null : _rejection;
        await SendAllAsync(table, rows, stop);
    }

    private static Task<List<JobOutboxRow>> ReadAsync(IQueryable<JobOutboxRow> rows, CancellationToken stop) =>
        rows.AsNoTracking().OrderBy(static row => row.Id).Take(MaxRows).ToListAsync(stop);

    // A predecessor can stay in the table for any length of time, for example while its job kind is full.
    private static async Task<bool> HasPredecessorRowAsync(IQueryable<JobOutboxRow> table, JobOutboxRow row, CancellationToken stop)
    {
        try
        {
            return JobId.TryParse(JobPipeline.GetPredecessorId(row.ToJob()), out string? kind, out string? key)
                && await table.AnyAsync(other => other.Id < row.Id && other.Kind == kind && other.JobKey == key, stop);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.InvalidArgument)
        {
            // The row is corrupt, which is reported when it is sent.
            return false;
        }
    }

    private async Task SendAllAsync(IQueryable<JobOutboxRow> table, List<JobOutboxRow> rows, CancellationToken stop)
    {
        if (rows.Count == 0)
        {
            return;
        }

        await pipeline.WaitForStartAsync(stop);
        HashSet<long> overdue = [];
        foreach (JobOutboxRow rejected in rows.Where(row => row.Error is not null && row.Id <= _maxOverdueId))
        {
            if (!await HasPredecessorRowAsync(table, rejected, stop))
            {
                overdue.Add(rejected.Id);
            }
        }

        List<Task<string?>> calls = rows.ConvertAll(row => SendAsync(row, overdue.Contains(row.Id), stop));
        foreach (Task call in calls)
        {
            try
            {
                await call;
            }
            catch (Exception)
            {
                // Rethrown below, once all calls have completed.
            }
        }

        await DeleteSentAsync(table, stop);
        foreach ((JobOutboxRow row, Task<string?> call) in rows.Zip(calls))
        {
            if (await call is not { } error)
            {
                continue;
            }

            _maxRejectedId = Math.Max(_maxRejectedId, row.Id);
            _rejection ??= $"row {row.Id} was rejected and will be retried. Delete it if the job is no longer needed: {error}";
            string brief = UntrustedText.Truncate(UntrustedText.Sanitize(error), _maxErrorLength);
            if (row.Error != brief)
            {
                await table.Where(other => other.Id == row.Id).ExecuteUpdateAsync(set => set.SetProperty(static r => r.Error, brief), stop);
            }
        }
    }

    // Returns the reason if the cluster rejects the job. Throws if the cluster is unreachable.
    private async Task<string?> SendAsync(JobOutboxRow row, bool isOverdue, CancellationToken stop)
    {
        try
        {
            await (isOverdue ? pipeline.RelayOrFailAsync(row.ToJob(), stop) : pipeline.RelayAsync(row.ToJob(), stop));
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
                _fullKinds.TryAdd(row.Kind, $"the job kind '{row.Kind}' has no room for more jobs");
            }

            return null;
        }
        catch (SwarmException e)
            when (e.Code is SwarmErrorCode.InvalidArgument or SwarmErrorCode.NotFound or SwarmErrorCode.FailedPrecondition)
        {
            return e.Message;
        }
    }

    private async Task DeleteSentAsync(IQueryable<JobOutboxRow> table, CancellationToken stop)
    {
        if (_sent.Count > 0)
        {
            long[] ids = [.. _sent];
            await table.Where(row => ids.Contains(row.Id)).ExecuteDeleteAsync(stop);
            _sent.Clear();
        }
    }
}
