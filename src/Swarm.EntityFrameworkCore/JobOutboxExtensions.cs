// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.EntityFrameworkCore;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for setting up an outbox that enqueues jobs as part of a database transaction.</summary>
public static class JobOutboxExtensions
{
    private const int UnlimitedLength = -1;

    /// <summary>
    /// Registers <see cref="JobOutbox"/> and a leader-only relay that moves a context's committed jobs to the cluster. Also adds a health
    /// check that reports degraded while jobs are stuck in the outbox.
    /// </summary>
    /// <typeparam name="TContext">
    /// The context type. The context or its factory must be resolvable from a scope outside a request.
    /// </typeparam>
    /// <param name="configure">An optional delegate that configures the outbox.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the context already has an outbox.</exception>
    /// <remarks>
    /// <para>
    /// The relay deletes a row once a quorum has stored its job. If it crashes in between, the job ID prevents a duplicate for 5 minutes
    /// after the job completes, or for the <c>Retention</c> of a job with a unique key if that is longer. A <c>SaveChanges</c> that an
    /// execution strategy retries still produces one job.
    /// </para>
    /// <para>
    /// While the database is down, the relay retries every <c>PollInterval</c>. A row that is corrupt or has an unknown
    /// <c>FormatVersion</c> stays in the table with an <c>Error</c>. A continuation waits for as long as its predecessor is in the table.
    /// </para>
    /// <para>
    /// On PostgreSQL, the relay checks for row-level security every 10 seconds, and enqueuing normally throws while it applies. Jobs that
    /// were committed in the meantime run once you disable it.
    /// </para>
    /// </remarks>
    public static ISwarmBuilder AddJobOutbox<TContext>(this ISwarmBuilder builder, Action<JobOutboxOptions>? configure = null)
        where TContext : DbContext
    {
        var options = new JobOutboxOptions();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.PollInterval, TimeSpan.FromMilliseconds(10));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.PollInterval, TimeSpan.FromHours(1));
        string name = $"outbox-{typeof(TContext).FullName}";
        builder.AddLeaderOnly<OutboxRelay<TContext>>(name);
        var state = new OutboxState(typeof(TContext));
        ExecutionContext? startup = ExecutionContext.Capture();
        builder.Services.AddSingleton(state).TryAddTransient<JobOutbox>(static scope => new DefaultJobOutbox(scope));
        builder.Services.AddSingleton(services => new OutboxDatabases(
            typeof(TContext),
            options,
            static scope => scope.GetRequiredService<IDbContextFactory<TContext>>().CreateDbContext(),
            startup,
            services.GetRequiredService<IServiceScopeFactory>(),
            services.GetRequiredService<TimeProvider>()
        ));
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(name, state, HealthStatus.Degraded, tags: null));
        return builder;
    }

    /// <summary>Adds the outbox table to a model. Add a migration afterward to create the table.</summary>
    /// <param name="model">The model builder.</param>
    /// <param name="table">The table name. The default is <c>swarm_job_outbox</c>.</param>
    /// <param name="schema">The table's schema, or null to use the model's default schema.</param>
    /// <remarks>
    /// Naming conventions apply to the table, and value converters for all strings apply to its <c>Arguments</c> and <c>Options</c>. String
    /// length, Unicode and column type conventions are overridden. If you set those in a loop, call this method after it.
    /// </remarks>
    public static ModelBuilder AddJobOutbox(this ModelBuilder model, string table = "swarm_job_outbox", string? schema = null)
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentException.ThrowIfNullOrEmpty(table);
        return model.Entity<JobOutboxRow>(row =>
        {
            row.ToTable(table, schema);
            row.HasKey(static r => r.Id);
            RemoveConversion(row.Property(static r => r.Id).ValueGeneratedOnAdd());
            RemoveConversion(MapText(row.Property(static r => r.Kind), ClaimLimits.MaxNameLength));
            RemoveConversion(MapText(row.Property(static r => r.JobKey), ClaimLimits.MaxKeyLength));
            RemoveConversion(MapText(row.Property(static r => r.Error), ClaimLimits.MaxErrorLength));

            // These hold application data, so they keep model-wide converters such as encryption.
            MapText(row.Property(static r => r.Arguments), UnlimitedLength);
            MapText(row.Property(static r => r.Options), UnlimitedLength);
        });
    }

    // Overrides the model's string conventions, which could truncate a job or lose its non-ASCII characters.
    private static PropertyBuilder MapText(PropertyBuilder column, int maxLength) =>
        column.HasMaxLength(maxLength).IsUnicode().IsFixedLength(false).HasColumnType(null);

    private static void RemoveConversion(PropertyBuilder column)
    {
        if (column.Metadata.GetValueConverter() is not null || column.Metadata.GetProviderClrType() is not null)
        {
            column.Metadata.SetProviderClrType(null);
            column.Metadata.SetValueConverter((Type?)null);
            column.Metadata.SetValueConverter((ValueConverter?)null);
        }
    }
}
