// SPDX-License-Identifier: Apache-2.0
using System.Transactions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>Ties a context's unsaved outbox rows to the transaction in which they were enqueued. Not thread-safe.</summary>
/// <remarks>A rollback leaves the change tracker untouched, so a retry would otherwise save the rows of both attempts.</remarks>
internal sealed class PendingOutboxRows(DbContext context, ILogger logger)
{
    private readonly List<RowGroup> _groups = [];
    private readonly List<(JobOutboxRow Row, IJobOutboxObserver Observer)> _notifications = [];
    private DbContextId _lease;

    public void Add(JobOutboxRow row, IEnumerable<IJobOutboxObserver> observers)
    {
        Guid? local = context.Database.CurrentTransaction?.TransactionId;
        TransactionInformation? ambient = (context.Database.GetEnlistedTransaction() ?? Transaction.Current)?.TransactionInformation;
        if (local is null && ambient is null && ExecutionStrategy.Current is { RetriesOnFailure: true })
        {
            throw new InvalidOperationException(
                "The execution strategy could enqueue this job twice, because no transaction is active. "
                    + "Call BeginTransaction before you enqueue, or enqueue outside the strategy's delegate."
            );
        }

        // A pooled context loses its event handlers and tracked entities between leases.
        if (_lease != context.ContextId)
        {
            _lease = context.ContextId;
            _groups.Clear();
            _notifications.Clear();
            context.SavingChanges += OnSaving;
            context.SavedChanges += OnSaved;
        }

        if (_groups.Count == 0 || _groups[^1].Local != local || _groups[^1].Ambient != ambient)
        {
            _groups.Add(new RowGroup(local, ambient));
            RememberChanges(_groups[^1]);
        }

        context.Add(row);
        _groups[^1].Rows.Add(row);
        _notifications.AddRange(observers.Select(observer => (row, observer)));
    }

    private void OnSaving(object? sender, SavingChangesEventArgs e)
    {
        ForgetSavedRows();
        int current = _groups.Where(group => group.HasTransaction && !IsAbandoned(group)).Sum(static group => group.Rows.Count);
        foreach (RowGroup abandoned in _groups.FindAll(IsAbandoned))
        {
            if (current < abandoned.Rows.Count)
            {
                // A retry can skip its enqueue because the tracked entities already look updated. Saving them would lose the job.
                if (abandoned.Changes.Overlaps(GetChangedEntities()))
                {
                    throw new InvalidOperationException(
                        "This context still tracks changes from an earlier transaction, and would save them without their jobs. "
                            + "Call ChangeTracker.Clear() or use a new context, and then retry the whole transaction."
                    );
                }

                OutboxLog.JobsDiscarded(logger, abandoned.Rows.Count, context.GetType().Name);
            }

            abandoned.Rows.ForEach(row => context.Entry(row).State = EntityState.Detached);
            _groups.Remove(abandoned);
        }

        _groups.ForEach(RememberChanges);
    }

    private void OnSaved(object? sender, SavedChangesEventArgs e)
    {
        var saved = _notifications.FindAll(pending => context.Entry(pending.Row).State != EntityState.Detached);
        _notifications.Clear();
        ForgetSavedRows();
        saved.ForEach(static pending => pending.Observer.OnSaved(pending.Row.ToJob()));
    }

    // A database can reuse the ID of a rolled-back row, which would collide with that row if it were still tracked.
    private void ForgetSavedRows()
    {
        foreach (RowGroup group in _groups)
        {
            foreach (JobOutboxRow saved in group.Rows.Where(row => context.Entry(row).State == EntityState.Unchanged))
            {
                context.Entry(saved).State = EntityState.Detached;
            }

            group.Rows.RemoveAll(row => context.Entry(row).State != EntityState.Added);
        }

        _groups.RemoveAll(static group => group.Rows.Count == 0);
    }

    private bool IsAbandoned(RowGroup group) =>
        group.Local is null
            ? group.Ambient is not null && group.Ambient.Status != TransactionStatus.Active
            : group.Local != context.Database.CurrentTransaction?.TransactionId;

    private void RememberChanges(RowGroup group)
    {
        if (group.HasTransaction)
        {
            group.Changes.UnionWith(GetChangedEntities());
        }
    }

    private IEnumerable<object> GetChangedEntities() =>
        context
            .ChangeTracker.Entries()
            .Where(static entry => entry.State != EntityState.Unchanged && entry.Entity is not JobOutboxRow)
            .Select(static entry => entry.Entity);

    private sealed record RowGroup(Guid? Local, TransactionInformation? Ambient)
    {
        public bool HasTransaction => Local is not null || Ambient is not null;

        public List<JobOutboxRow> Rows { get; } = [];

        /// <summary>Gets the application's entities that were meant to be saved with these rows.</summary>
        public HashSet<object> Changes { get; } = new(ReferenceEqualityComparer.Instance);
    }
}
