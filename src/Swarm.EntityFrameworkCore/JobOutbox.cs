// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>
/// Enqueues jobs atomically with a <see cref="DbContext"/>'s changes. Resolve it from dependency injection. This class is thread-safe.
/// </summary>
public abstract class JobOutbox
{
    /// <summary>
    /// Gets a client that adds jobs to a context's outbox. The next <c>SaveChanges</c> stores them, and they run only if its transaction
    /// commits. Like the context, the client is not thread-safe.
    /// </summary>
    /// <returns>
    /// A client that always reports <see cref="EnqueueOutcome.Added"/>. It throws <see cref="InvalidOperationException"/> if the job
    /// belongs to a batch, no relay reads the context's database, a value converter would alter the job, or it is called inside a retrying
    /// execution strategy without a transaction.
    /// </returns>
    /// <exception cref="InvalidOperationException">The context has no relay, no outbox table, or no relational provider.</exception>
    /// <remarks>
    /// <para>
    /// A job belongs to the transaction in which it was enqueued, so the unsaved jobs of a failed attempt are discarded. If you save that
    /// attempt's changes in another transaction without enqueuing its jobs again, <c>SaveChanges</c> throws. Don't switch databases between
    /// enqueuing and saving.
    /// </para>
    /// <para>
    /// <c>RollbackToSavepoint</c> drops the jobs saved since the savepoint. An unsaved job stays tracked, like other unsaved changes, and
    /// the next <c>SaveChanges</c> in that transaction stores it. To discard both, call <c>ChangeTracker.Clear()</c>.
    /// </para>
    /// <para>If a job's predecessor is canceled before the job is relayed, the job is canceled too.</para>
    /// </remarks>
    public abstract IJobClient For(DbContext context);
}

internal sealed class DefaultJobOutbox(IServiceProvider services) : JobOutbox
{
    private static readonly ConditionalWeakTable<DbContext, PendingOutboxRows> Pending = new();

    public override IJobClient For(DbContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        string name = context.GetType().Name;
        OutboxDatabases[] all = [.. services.GetServices<OutboxDatabases>()];
        OutboxDatabases databases = Array.Find(all, outbox => outbox.Context == context.GetType())
            ?? Array.Find(all, outbox => outbox.Context.IsInstanceOfType(context))
            ?? throw new InvalidOperationException(
                $"No outbox relay is registered for {name}. Call AddJobOutbox<{name}>() after AddSwarmNode."
            );
        if (!context.Database.IsRelational())
        {
            throw new InvalidOperationException(
                $"The outbox requires a relational database, but {name} uses {context.Database.ProviderName}. In tests, use SQLite."
            );
        }

        IEntityType table = context.Model.FindEntityType(typeof(JobOutboxRow))
            ?? throw new InvalidOperationException(
                $"{name} has no outbox table. Call modelBuilder.AddJobOutbox() in OnModelCreating, and add a migration."
            );
        PendingOutboxRows pending = Pending.GetValue(context, db => new(db, services.GetRequiredService<ILogger<JobOutbox>>()));
        return services.GetRequiredService<JobPipeline>().CreateOutboxClient(StoreAsync);

        async Task StoreAsync(OutboxJob job, CancellationToken cancellationToken)
        {
            RequireRoundTrip(table, nameof(JobOutboxRow.JobKey), job.Key);
            RequireRoundTrip(table, nameof(JobOutboxRow.Arguments), job.Arguments);
            RequireRoundTrip(table, nameof(JobOutboxRow.Options), job.Options);
            await databases.RequireRelayAsync(context, cancellationToken);
            pending.Add(JobOutboxRow.From(job), services.GetServices<IJobOutboxObserver>());
        }
    }

    private static void RequireRoundTrip(IEntityType table, string property, string value)
    {
        if (
            table.FindProperty(property)?.GetValueConverter() is { } converter
            && converter.ConvertFromProvider(converter.ConvertToProvider(value)) as string != value
        )
        {
            throw new InvalidOperationException(
                $"The value converter on JobOutboxRow.{property} would alter the job. Remove it from that property in OnModelCreating."
            );
        }
    }
}
