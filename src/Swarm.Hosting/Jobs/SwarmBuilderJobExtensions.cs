// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds queues of jobs, and schedules.</summary>
public static class SwarmBuilderJobExtensions
{
    /// <summary>Adds a queue with the name of its type. Its jobs run in parallel on all hosts, each at least once. <see cref="IJobClient"/> adds jobs.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    [RequiresUnreferencedCode(JobJson.NeedsReflection)]
    [RequiresDynamicCode(JobJson.NeedsReflection)]
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJobQueue<TJob, THandler>(typeof(TJob).Name, configure);

    /// <summary>Adds a queue with a name of its own. Use it before you rename the type, otherwise the waiting jobs have no handler.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    [RequiresUnreferencedCode(JobJson.NeedsReflection)]
    [RequiresDynamicCode(JobJson.NeedsReflection)]
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJobQueue<TJob, THandler>(name, JobJson.Create<TJob>(), configure);

    /// <summary>Adds a queue with the name of its type, and your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="json">Converts the jobs, for example a property of your <c>JsonSerializerContext</c>.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        JsonTypeInfo<TJob> json,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJobQueue<TJob, THandler>(typeof(TJob).Name, json, configure);

    /// <summary>Adds a queue with a name of its own, and your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="json">Converts the jobs, for example a property of your <c>JsonSerializerContext</c>.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        JsonTypeInfo<TJob> json,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob>
    {
        ArgumentNullException.ThrowIfNull(json);
        return AddQueue<TJob, THandler>(builder, name, json, configure, cron: null);
    }

    /// <summary>Adds a schedule, and a queue with the same name. Each planned time adds an <see cref="EmptyJob"/> to this queue.</summary>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the schedule and of its queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="cron">The planned times: minute, hour, day, month and day of the week, such as <c>30 3 * * *</c>. At most 256 characters.</param>
    /// <param name="options">The time zone. Default: UTC.</param>
    /// <param name="configureQueue">Sets the options of the queue, such as the retries and the timeout. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <remarks>
    /// Its jobs never overlap: a planned time is skipped while another job of the queue has not ended. Neither the start of a host nor a new
    /// schedule adds a job. <see cref="JobSchedules.TriggerAsync"/> adds an extra one.
    /// </remarks>
    /// <exception cref="ArgumentException">The name, the planned times or the time zone is not valid, or another queue has this name.</exception>
    public static ISwarmBuilder AddSchedule<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        string cron,
        JobScheduleOptions? options = null,
        Action<JobQueueOptions>? configureQueue = null
    )
        where THandler : class, IJobHandler<EmptyJob>
    {
        string timeZone = (options ?? new()).TimeZone;
        var schedule = new CronSchedule { Expression = ClaimArguments.CheckKey(cron), TimeZone = ClaimArguments.CheckKey(timeZone) };
        if (!CronRule.TryCreate(cron, timeZone, out _, out string? error))
        {
            throw new ArgumentException($"The schedule '{name}' is not valid: {error}.");
        }

        return AddQueue<EmptyJob, THandler>(builder, name, EmptyJobJson.Default.EmptyJob, configureQueue, schedule);
    }

    private static ISwarmBuilder AddQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        ISwarmBuilder builder,
        string name,
        JsonTypeInfo<TJob> json,
        Action<JobQueueOptions>? configure,
        CronSchedule? cron
    )
        where THandler : class, IJobHandler<TJob>
    {
        // All schedules have the same type of job, so only their names select their queues.
        Type? type = cron is null ? typeof(TJob) : null;
        string id = builder.AddClaims(WorkKind.Queue, name, type);
        IServiceCollection services = builder.Services;
        services.AddOptions<JobQueueOptions>(name).Configure(options => configure?.Invoke(options));
        services.TryAddSingleton<JobClient>();
        services.TryAddSingleton<IJobClient>(static s => s.GetRequiredService<JobClient>());
        services.TryAddSingleton(static s => new JobQueues(s.GetRequiredService<JobClient>()));
        services.TryAddSingleton(static s => new JobSchedules(s.GetRequiredService<JobClient>()));
        ScopeValue<JobAttempt>.AddTo(services, $"{nameof(AddJobQueue)} or {nameof(AddSchedule)}");
        Func<IServiceProvider, IJobHandler<TJob>> getHandler;
        if (type is null)
        {
            services.TryAddScoped<THandler>();
            getHandler = static scope => scope.GetRequiredService<THandler>();
        }
        else
        {
            services.AddScoped<IJobHandler<TJob>, THandler>();
            getHandler = static scope => scope.GetRequiredService<IJobHandler<TJob>>();
        }

        services.AddSingleton<ClaimWork>(s =>
        {
            JobQueueOptions options = s.GetRequiredService<IOptionsMonitor<JobQueueOptions>>().Get(name);
            options.Validate(name);
            return new TypedQueueWork<TJob>(id, options, json, getHandler, s.GetRequiredService<IServiceScopeFactory>(), cron)
            {
                Type = type,
            };
        });
        return builder;
    }
}
