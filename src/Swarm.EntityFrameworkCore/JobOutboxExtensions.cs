// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.EntityFrameworkCore;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds an outbox, with which jobs are enqueued in the transaction of a database.</summary>
public static class JobOutboxExtensions
{
    /// <summary>
    /// Adds <see cref="JobOutbox"/>, and leader-only work that moves the committed jobs of a context to the cluster. Also adds a health check,
    /// which is degraded while jobs cannot leave the outbox.
    /// </summary>
    /// <typeparam name="TContext">The context. Dependency injection must be able to create it in a scope without a request.</typeparam>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <exception cref="ArgumentException">An option is out of its range, or this context already has an outbox.</exception>
    public static ISwarmBuilder AddJobOutbox<TContext>(this ISwarmBuilder builder, Action<JobOutboxOptions>? configure = null)
        where TContext : DbContext
    {
        var options = new JobOutboxOptions();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.PollInterval, TimeSpan.FromMilliseconds(10));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.PollInterval, TimeSpan.FromHours(1));
        string name = $"outbox-{typeof(TContext).FullName}";
        builder.AddLeaderOnly<OutboxRelay<TContext>>(name);
        var state = new OutboxState(typeof(TContext), options.PollInterval);
        builder.Services.AddSingleton(state).TryAddTransient(static scope => new JobOutbox(scope));
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(name, state, HealthStatus.Degraded, tags: null));
        return builder;
    }

    /// <summary>Adds the table of the outbox to a model. Then add a migration.</summary>
    /// <param name="model">The builder of the model.</param>
    /// <param name="table">The name of the table. Default: <c>swarm_job_outbox</c>.</param>
    /// <param name="schema">Its schema. Default: that of the model.</param>
    public static ModelBuilder AddJobOutbox(this ModelBuilder model, string table = "swarm_job_outbox", string? schema = null)
    {
        ArgumentNullException.ThrowIfNull(model);
        return model.Entity<OutboxRow>(row =>
        {
            row.ToTable(table, schema);
            row.Property(static r => r.Queue).HasMaxLength(ClaimLimits.MaxNameLength);
        });
    }
}
