// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class SwarmBuilderJobExtensions
{
    /// <summary>Selects how this application's job schedules interpret cron expressions. Call it before or after adding them.</summary>
    /// <param name="builder">The node's builder.</param>
    /// <param name="dialect">The scheduler that the expressions were written for.</param>
    /// <param name="timeZone">The default for <see cref="JobScheduleOptions.TimeZone"/>: an IANA or Windows id, or <c>Local</c>.</param>
    /// <remarks>
    /// <para>
    /// Without a dialect, an expression on which the dialects disagree is rejected, at startup or when it is set. Stored schedules keep
    /// their dialect and time zone until they are set or declared again.
    /// </para>
    /// <para>
    /// The Quartz dialect follows Quartz.NET 3.15. It rejects forms that are unreliable in Quartz itself: a step after a name
    /// (<c>MON/2</c>), a step of 0, <c>W</c> on a day that some months lack (<c>30W</c>), and <c>L</c>, <c>W</c> or <c>#</c> in a list.
    /// Quartz.NET 4 differs in that it runs a skipped 02:30 at 03:00, and runs intervals during the repeated hour.
    /// </para>
    /// <para>These settings don't apply to the schedules of batch job services.</para>
    /// </remarks>
    /// <exception cref="ArgumentOutOfRangeException">The dialect is undefined.</exception>
    /// <exception cref="ArgumentException">The time zone is unknown.</exception>
    /// <exception cref="InvalidOperationException">A different dialect or time zone is already selected.</exception>
    public static ISwarmBuilder UseCronDialect(this ISwarmBuilder builder, CronDialect dialect, string timeZone = "UTC")
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (!Enum.IsDefined(dialect))
        {
            throw new ArgumentOutOfRangeException(nameof(dialect));
        }

        if (!CronSchedule.TryParse("* * * * *", CronDialect.Unix, ClaimArguments.CheckKey(timeZone), default, out _, out string? error))
        {
            throw new ArgumentException($"The default time zone is not valid: {error}.", nameof(timeZone));
        }

        var parser = new ScheduleParser(dialect, timeZone);
        if (GetRegistered<ScheduleParser>(builder).FirstOrDefault() is { } earlier && earlier != parser)
        {
            throw new InvalidOperationException(
                $"The cron dialect is already {earlier.Dialect}, in the time zone {earlier.TimeZone}. Remove one of the UseCronDialect calls."
            );
        }

        builder.Services.TryAddSingleton(parser);
        return builder;
    }

    /// <summary>Runs a handler without arguments on a schedule, as a job kind with the same name.</summary>
    /// <typeparam name="THandler">The handler, which is resolved from a new scope for each attempt.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="name">The schedule ID and job kind: 1 to 63 letters, digits, dots, hyphens and underscores.</param>
    /// <param name="cron">A cron expression such as <c>30 3 * * *</c>, or an interval such as <c>@every 90m</c>.</param>
    /// <param name="options">The time zone and other options, or null for the defaults.</param>
    /// <param name="configure">Sets the job kind's options, such as its queue and retries.</param>
    /// <exception cref="ArgumentException">An argument is invalid, or the name is already in use.</exception>
    /// <remarks>A declared schedule keeps failed jobs only from its last 20 runs.</remarks>
    [OverloadResolutionPriority(1)] // A target-typed new() for the options would also match the overload that takes a job.
    public static ISwarmBuilder AddSchedule<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        string cron,
        JobScheduleOptions? options = null,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler
    {
        ScheduleParser.Check(name, cron, options ?? new());
        return builder.AddSchedule<THandler>(name, _ => cron, options, configure);
    }

    /// <summary>Runs a handler without arguments on a schedule that comes from configuration or another service.</summary>
    /// <typeparam name="THandler">The handler, which is resolved from a new scope for each attempt.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="name">The schedule ID and job kind: 1 to 63 letters, digits, dots, hyphens and underscores.</param>
    /// <param name="cron">Returns the cron expression or interval. Called once at startup, which fails if the result is invalid.</param>
    /// <param name="options">The time zone and other options, or null for the defaults.</param>
    /// <param name="configure">Sets the job kind's options, such as its queue and retries.</param>
    /// <exception cref="ArgumentException">An argument is invalid, or the name is already in use.</exception>
    [OverloadResolutionPriority(1)] // A target-typed new() for the options would also match the overload that takes a job.
    public static ISwarmBuilder AddSchedule<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        Func<IServiceProvider, string?> cron,
        JobScheduleOptions? options = null,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(cron);
        SwarmBuilderJobExtensions.AddQueue<EmptyJob>(
            builder,
            name,
            EmptyJobJson.Default.EmptyJob,
            configure,
            static scope => new HandlerAdapter(scope.GetRequiredService<THandler>())
        );
        builder.Services.TryAddScoped<THandler>();
        return Declare(builder, new DeclaredSchedules.Entry(name, cron, options ?? new(), JobType: null, Job: null));
    }

    /// <summary>Enqueues a job on a schedule. A job kind can have several schedules.</summary>
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="id">The schedule id: 1 to 200 characters, case-sensitive.</param>
    /// <param name="cron">A cron expression such as <c>30 3 * * *</c>, or an interval such as <c>@every 90m</c>.</param>
    /// <param name="job">The job, which is serialized at startup. Enqueue middleware does not run for it.</param>
    /// <param name="options">The time zone and other options, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An argument is invalid, or the id is already in use.</exception>
    /// <exception cref="InvalidOperationException"><c>AddJob</c> has not been called for the type.</exception>
    /// <remarks>A host can declare 128 KiB of schedules, including their arguments.</remarks>
    public static ISwarmBuilder AddSchedule<TJob>(
        this ISwarmBuilder builder,
        string id,
        string cron,
        TJob job,
        JobScheduleOptions? options = null
    )
    {
        ScheduleParser.Check(id, cron, options ?? new());
        return builder.AddSchedule(id, _ => cron, job, options);
    }

    /// <summary>Enqueues a job on a schedule that comes from configuration or another service.</summary>
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="id">The schedule id: 1 to 200 characters, case-sensitive.</param>
    /// <param name="cron">Returns the cron expression or interval. Called once at startup, which fails if the result is invalid.</param>
    /// <param name="job">The job, which is serialized at startup. Enqueue middleware does not run for it.</param>
    /// <param name="options">The time zone and other options, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An argument is invalid, or the id is already in use.</exception>
    /// <exception cref="InvalidOperationException"><c>AddJob</c> has not been called for the type.</exception>
    public static ISwarmBuilder AddSchedule<TJob>(
        this ISwarmBuilder builder,
        string id,
        Func<IServiceProvider, string?> cron,
        TJob job,
        JobScheduleOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(cron);
        ArgumentNullException.ThrowIfNull(job);
        ScheduleParser.CheckId(id);
        if (!GetRegistered<SwarmBuilderJobExtensions.AddedQueue<TJob>>(builder).Any(static kind => kind.HasHandler))
        {
            throw new InvalidOperationException(
                $"The schedule '{id}' needs a handler for {typeof(TJob).Name}. Call AddJob first, "
                    + "or use IJobSchedules.SetAsync if other hosts run the job."
            );
        }

        return Declare(builder, new DeclaredSchedules.Entry(id, cron, options ?? new(), typeof(TJob), job));
    }

    private static ISwarmBuilder Declare(ISwarmBuilder builder, DeclaredSchedules.Entry entry)
    {
        if (GetRegistered<DeclaredSchedules.Entry>(builder).Any(other => other.Id.Equals(entry.Id, StringComparison.OrdinalIgnoreCase)))
        {
            throw new ArgumentException($"The application already declares the schedule '{entry.Id}'. Use a different ID.");
        }

        builder.Services.AddSingleton(entry);
        builder.Services.TryAddSingleton(static s => new DeclaredSchedules(s));
        return builder;
    }

    private static IEnumerable<T> GetRegistered<T>(ISwarmBuilder builder) =>
        builder.Services.Select(static s => s.ImplementationInstance).OfType<T>();

    private sealed class HandlerAdapter(IJobHandler handler) : IJobHandler<EmptyJob>
    {
        public Task HandleAsync(EmptyJob job, JobAttempt attempt, CancellationToken cancellationToken) =>
            handler.HandleAsync(attempt, cancellationToken);
    }
}
