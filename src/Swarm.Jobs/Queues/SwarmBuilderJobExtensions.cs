// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Api.Ext;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds queues of jobs, and schedules.</summary>
public static class SwarmBuilderJobExtensions
{
    /// <summary>Adds a queue with the name of its type. Its jobs run in parallel on all hosts, each at least once. <see cref="IJobClient"/> adds jobs.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJobQueue<TJob, THandler>(typeof(TJob).Name, configure);

    /// <summary>Adds a queue with a name of its own. Use it before you rename the type, otherwise the waiting jobs have no handler.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="name">The name of the queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJobQueue<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        Action<JobQueueOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJobQueue<TJob, THandler>(name, MessageJson.Create<TJob>(), configure);

    /// <summary>Adds a queue with the name of its type, and your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="json">Converts the jobs, for example a property of your <c>JsonSerializerContext</c>.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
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
    /// <param name="name">The name of the queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="json">Converts the jobs, for example a property of your <c>JsonSerializerContext</c>.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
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
        AddQueue(builder, name, json, configure, static scope => scope.GetRequiredService<IJobHandler<TJob>>());
        builder.Services.AddScoped<IJobHandler<TJob>, THandler>();
        return builder;
    }

    /// <summary>Adds a queue without its handler. This host only enqueues, also before any host has the handler.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <param name="name">The name of the queue, as on the hosts that run it. Default: the name of the type.</param>
    /// <param name="configure">Sets <see cref="JobQueueOptions.Retention"/> and <see cref="JobQueueOptions.MaxJobs"/>. The other options belong to the hosts that run the jobs.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJobSender<TJob>(
        this ISwarmBuilder builder,
        string? name = null,
        Action<JobQueueOptions>? configure = null
    ) => builder.AddJobSender(MessageJson.Create<TJob>(), name, configure);

    /// <summary>Adds a queue without its handler, and with your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The type of the jobs. They are stored as JSON.</typeparam>
    /// <param name="json">Converts the jobs.</param>
    /// <param name="name">The name of the queue, as on the hosts that run it. Default: the name of the type.</param>
    /// <param name="configure">Sets <see cref="JobQueueOptions.Retention"/> and <see cref="JobQueueOptions.MaxJobs"/>.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another queue has this name or type.</exception>
    public static ISwarmBuilder AddJobSender<TJob>(
        this ISwarmBuilder builder,
        JsonTypeInfo<TJob> json,
        string? name = null,
        Action<JobQueueOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(json);
        AddQueue(builder, name ?? typeof(TJob).Name, json, configure, getHandler: null);
        return builder;
    }

    /// <summary>Adds a schedule, and a queue with the same name. Each planned time adds an <see cref="EmptyJob"/> to this queue.</summary>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="name">The name of the schedule and of its queue: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="cron">
    /// The planned times: minute, hour, day, month and day of the week, such as <c>30 3 * * *</c>. A sixth field comes first, and is the second.
    /// Or an interval, such as <c>@every 90m</c>. At most 256 characters.
    /// </param>
    /// <param name="options">The time zone, and what happens to missed times and overlaps. Default: UTC, run once, and skip.</param>
    /// <param name="configureQueue">Sets the options of the queue, such as the retries and the timeout. Default: no changes.</param>
    /// <remarks>
    /// Neither the start of a host nor a new schedule adds a job. It stops if no host has this code. <see cref="JobSchedules"/> triggers and
    /// pauses it, and sets other schedules at run time.
    /// </remarks>
    /// <exception cref="ArgumentException">The name, the planned times or an option is not valid, or another queue has this name.</exception>
    public static ISwarmBuilder AddSchedule<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        string cron,
        JobScheduleOptions? options = null,
        Action<JobQueueOptions>? configureQueue = null
    )
        where THandler : class, IJobHandler<EmptyJob>
    {
        options ??= new JobScheduleOptions();
        if (options is not { Partition: null, Priority: JobPriority.Normal })
        {
            throw new ArgumentException("This schedule has a queue of its own. Set neither a partition nor a priority.", nameof(options));
        }

        ScheduleRule rule = options.CreateRule(name, cron);
        AddQueue(builder, name, EmptyJobJson.Default.EmptyJob, configureQueue, static scope => scope.GetRequiredService<THandler>(), rule);
        builder.Services.TryAddScoped<THandler>();
        return builder;
    }

    /// <summary>
    /// Adds a handler that runs after a job has failed for good, for whatever reason. The write that lets the job fail also adds a job to the
    /// queue "<i>name</i>.failed". So the handler runs at least once, with the headers of the failed job, and has its own retries.
    /// </summary>
    /// <typeparam name="TJob">The type of the failed jobs. For a schedule of <see cref="AddSchedule"/>, it is <see cref="EmptyJob"/>.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="queue">The name of their queue, with at most 56 characters. Default: the only queue with this type.</param>
    /// <param name="configure">Sets the options of the queue of failures. Default: no changes.</param>
    /// <exception cref="InvalidOperationException">The application has not added exactly one such queue before this call.</exception>
    public static ISwarmBuilder AddJobFailureHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this ISwarmBuilder builder, string? queue = null, Action<JobQueueOptions>? configure = null)
        where THandler : class, IJobHandler<FailedJob<TJob>>
    {
        ArgumentNullException.ThrowIfNull(builder);
        IEnumerable<AddedQueue<TJob>> all = builder.Services.Select(static s => s.ImplementationInstance).OfType<AddedQueue<TJob>>();
        if (all.Where(added => queue?.Equals(added.Name, StringComparison.OrdinalIgnoreCase) != false).ToList() is not [var source])
        {
            throw new InvalidOperationException(
                $"Add the queue for {typeof(TJob).Name} before its failure handler. If there are several, pass the name of one."
            );
        }

        AddWork(builder, source.Name + ClaimIds.FailureSuffix, type: null, configure, (offer, options, services) =>
        {
            // Its jobs contain the arguments of the other queue.
            options.KeepsArgumentsInHistory &= WorkOptions.Create<JobQueueOptions>(services, source.Name).KeepsArgumentsInHistory;
            return new FailureQueueWork<TJob, THandler>(offer.WithHandlesFailures(true), options, services, source.Json);
        });
        builder.Services.TryAddScoped<THandler>();
        return builder;
    }

    /// <summary>Adds code that runs around each enqueue and each attempt of all queues of this host. The first one is the outermost.</summary>
    /// <typeparam name="TMiddleware">The middleware. Its constructor can request scoped services.</typeparam>
    public static ISwarmBuilder AddJobMiddleware<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMiddleware
    >(this ISwarmBuilder builder)
        where TMiddleware : JobMiddleware
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton(new JobCatalog.MiddlewareMarker());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Scoped<JobMiddleware, TMiddleware>());
        return builder;
    }

    private static void AddQueue<TJob>(
        ISwarmBuilder builder,
        string name,
        JsonTypeInfo<TJob> json,
        Action<JobQueueOptions>? configure,
        Func<IServiceProvider, IJobHandler<TJob>>? getHandler,
        ScheduleRule? schedule = null
    )
    {
        // All schedules have the same type of job, so only their names select their queues.
        Type? type = schedule is null ? typeof(TJob) : null;
        AddWork(builder, name, type, configure, (offer, options, services) =>
        {
            offer.Schedule = schedule;
            offer.KeepMs = schedule is null ? 0 : (long)options.Retention.TotalMilliseconds;
            return new TypedQueueWork<TJob>(offer, options, services, json, getHandler) { Type = type };
        });
        builder.Services.AddSingleton(new AddedQueue<TJob>(name, json));
    }

    private static void AddWork(
        ISwarmBuilder builder,
        string name,
        Type? type,
        Action<JobQueueOptions>? configure,
        Func<WorkOffer, JobQueueOptions, IServiceProvider, QueueWork> create
    )
    {
        string id = builder.AddClaims(WorkKind.Job, name, type);
        IServiceCollection services = builder.Services;
        WorkOptions.Add(services, name, configure);
        services.AddSingleton<ClaimWork>(s =>
        {
            JobQueueOptions options = WorkOptions.Create<JobQueueOptions>(s, name).Copy();
            options.Validate(name);
            return create(QueueWork.CreateOffer(id, options), options, s);
        });
        services.TryAddScoped<CurrentJob>();
        services.TryAddScoped(static s =>
            s.GetRequiredService<CurrentJob>().Attempt
            ?? throw new InvalidOperationException(
                "JobAttempt is only available in a job. A service that also runs elsewhere requests CurrentJob."
            )
        );
        services.TryAddSingleton(static s => new JobCatalog(s));
        services.TryAddSingleton<JobSink, ClusterJobSink>();

        // Each caller gets its own objects, so that the middleware sees its scope.
        services.TryAddTransient<IJobClient>(CreateClient);
        services.TryAddTransient(static s => new JobBatches(CreateClient(s)));
        services.TryAddTransient(static s => new JobPipeline(s));
        services.TryAddTransient(static s => new JobQueues(CreateClient(s)));
        services.TryAddTransient(static s => new JobSchedules(CreateClient(s)));
    }

    private static JobClient CreateClient(IServiceProvider scope) =>
        new(scope.GetRequiredService<JobCatalog>(), scope, scope.GetRequiredService<JobSink>());

    private sealed record AddedQueue<TJob>(string Name, JsonTypeInfo<TJob> Json);
}
