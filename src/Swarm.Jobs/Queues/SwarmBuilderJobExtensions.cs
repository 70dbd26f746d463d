// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Api.Ext;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers jobs, queues, schedules, middleware, keyed work, leader-only work and locks.</summary>
public static partial class SwarmBuilderJobExtensions
{
    /// <summary>Declares or configures a queue. Job kinds join it with <see cref="JobOptions.Queue"/>, before or after this call.</summary>
    /// <param name="builder">The node's builder.</param>
    /// <param name="name">1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">Sets the concurrency and limits. Multiple calls for one queue are applied in order.</param>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    public static ISwarmBuilder AddJobQueue(this ISwarmBuilder builder, string name, Action<JobQueueOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        if (!ClaimIds.IsValidName(WorkKind.Job, name))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid queue name. Use {ClaimIds.DescribeValidNames(WorkKind.Job)}.",
                nameof(name)
            );
        }

        WorkOptions.Add(builder.Services, name, configure);
        builder.Services.AddSingleton(s => new DeclaredQueue(name.ToLowerInvariant(), WorkOptions.Create<JobQueueOptions>(s, name)));
        return builder;
    }

    /// <summary>Registers a job kind, named after its type, and its handler. Enqueue jobs with <see cref="IJobClient"/>.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="configure">An optional delegate that configures the job kind.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    /// <remarks>
    /// <para>
    /// The job's public properties and fields are stored as JSON, and polymorphic members need <c>[JsonDerivedType]</c>. Enqueuing throws
    /// if a member couldn't be read back, such as a read-only view of a private list. Types that contain a stack are rejected, because it
    /// would be read in reverse order; use a list or a <c>[JsonConverter]</c>.
    /// </para>
    /// <para>
    /// Enums are stored by name unless you apply <c>JsonNumberEnumConverter</c>. If the type changes, a member that becomes a computed
    /// property is recomputed, and a number that becomes a <c>double</c> or <c>float</c> is rounded.
    /// </para>
    /// </remarks>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJob<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJob<TJob, THandler>(typeof(TJob).Name, configure);

    /// <summary>Registers a job kind with a stable name, so that renaming the type does not affect stored jobs.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="name">The name of the kind: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">An optional delegate that configures the job kind.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJob<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJob<TJob, THandler>(name, JobJson.Create<TJob>(), configure);

    /// <summary>Registers a job kind, named after its type, with a JSON contract. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="json">The JSON contract. It is rejected if it has a stack or a numeric enum without an explicit converter.</param>
    /// <param name="configure">An optional delegate that configures the job kind.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    /// <remarks>
    /// Set <c>UseStringEnumConverter</c> and <c>IncludeFields</c> on the serializer context, or types with enums or public fields are
    /// rejected. For <c>object</c> members, which can hold any enum, a <see cref="JobEnumConverter"/> also works.
    /// </remarks>
    public static ISwarmBuilder AddJob<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        JsonTypeInfo<TJob> json,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob> => builder.AddJob<TJob, THandler>(typeof(TJob).Name, json, configure);

    /// <summary>Registers a job kind with a stable name and a JSON contract. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="name">The name of the kind: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="json">The JSON contract. It is rejected if it has a stack or a numeric enum without an explicit converter.</param>
    /// <param name="configure">An optional delegate that configures the job kind.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    public static ISwarmBuilder AddJob<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        string name,
        JsonTypeInfo<TJob> json,
        Action<JobOptions>? configure = null
    )
        where THandler : class, IJobHandler<TJob>
    {
        JobJson.RequireSafeArguments(json);
        AddQueue(builder, name, json, configure, static scope => scope.GetRequiredService<IJobHandler<TJob>>());
        builder.Services.AddScoped<IJobHandler<TJob>, THandler>();
        return builder;
    }

    /// <summary>Registers a job kind that this host only enqueues. Its jobs wait until some host has the handler.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <param name="name">The kind's name, which must match on the hosts that run it. Defaults to the type name.</param>
    /// <param name="configure">Sets the priority, retention and <see cref="JobOptions.MaxJobs"/>. Other options apply where the jobs run.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static ISwarmBuilder AddJobSender<TJob>(this ISwarmBuilder builder, string? name = null, Action<JobOptions>? configure = null) =>
        builder.AddJobSender(JobJson.Create<TJob>(), name, configure);

    /// <summary>Registers an enqueue-only job kind with a JSON contract. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TJob">The job type, which is stored as JSON.</typeparam>
    /// <param name="json">The JSON contract. It is rejected if it has a stack or a numeric enum without an explicit converter.</param>
    /// <param name="name">The kind's name, which must match on the hosts that run it. Defaults to the type name.</param>
    /// <param name="configure">Sets the priority, retention and <see cref="JobOptions.MaxJobs"/>.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the name or type is already registered.</exception>
    public static ISwarmBuilder AddJobSender<TJob>(
        this ISwarmBuilder builder,
        JsonTypeInfo<TJob> json,
        string? name = null,
        Action<JobOptions>? configure = null
    )
    {
        JobJson.RequireSafeArguments(json);
        AddQueue(builder, name ?? typeof(TJob).Name, json, configure, getHandler: null);
        return builder;
    }

    /// <summary>
    /// Registers a handler that runs after a job fails permanently, for any reason. The write that fails the job also enqueues a job of
    /// the kind "<i>kind</i>.failed", so the handler runs at least once, with the failed job's headers and its own retries.
    /// </summary>
    /// <typeparam name="TJob">The type of the failed jobs.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="kind">The job kind. Its name and former names can have at most 56 characters. Default: the kind with this type.</param>
    /// <param name="configure">Sets the options of the failure jobs. They run in the default queue unless you choose another.</param>
    /// <exception cref="InvalidOperationException">The job kind was not registered before this call.</exception>
    public static ISwarmBuilder AddJobFailureHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this ISwarmBuilder builder, string? kind = null, Action<JobOptions>? configure = null)
        where THandler : class, IJobHandler<FailedJob<TJob>>
    {
        ArgumentNullException.ThrowIfNull(builder);
        IEnumerable<AddedQueue<TJob>> all = builder.Services.Select(static s => s.ImplementationInstance).OfType<AddedQueue<TJob>>();
        if (all.Where(added => kind?.Equals(added.Name, StringComparison.OrdinalIgnoreCase) != false).ToList() is not [var source])
        {
            throw new InvalidOperationException(
                $"The job kind '{kind ?? typeof(TJob).Name}' is not registered with the type that this failure handler expects. "
                    + "Call AddJob or AddSchedule first."
            );
        }

        string name = source.Name + ClaimIds.FailureSuffix;
        AddWork(builder, name, type: null, configure, Create, Inherit);
        builder.Services.TryAddScoped<THandler>();
        return builder;

        JobWork Create(WorkOffer offer, JobOptions options, IServiceProvider services) =>
            new FailureJobWork<TJob, THandler>(offer.WithHandlesFailures(true), options, services, source.Json);

        void Inherit(JobOptions options, IServiceProvider services)
        {
            if (options.FormerNames.Count > 0)
            {
                string problem = $"A failure handler inherits its former names. Set JobOptions.FormerNames on '{source.Name}' instead.";
                throw new OptionsValidationException(name, typeof(JobOptions), [problem]);
            }

            JobOptions inherited = WorkOptions.Create<JobOptions>(services, source.Name).Copy();
            options.FormerNames = [.. inherited.FormerNames.Select(static former => former + ClaimIds.FailureSuffix)];

            // A failure job contains the arguments of the job that failed.
            options.KeepArgumentsInHistory &= inherited.KeepArgumentsInHistory;
        }
    }

    /// <summary>Registers a handler that runs after a recurring job without arguments fails permanently.</summary>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The node's builder.</param>
    /// <param name="schedule">The name that was passed to <c>AddSchedule</c>, with at most 56 characters.</param>
    /// <param name="configure">Sets the options of the failure jobs.</param>
    /// <exception cref="InvalidOperationException">The schedule was not registered before this call.</exception>
    public static ISwarmBuilder AddJobFailureHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this ISwarmBuilder builder, string schedule, Action<JobOptions>? configure = null)
        where THandler : class, IJobHandler<FailedJob>
    {
        ArgumentNullException.ThrowIfNull(schedule);
        return builder.AddJobFailureHandler<EmptyJob, THandler>(schedule, configure);
    }

    /// <summary>
    /// Adds middleware that wraps every enqueue and attempt on this host, in all queues. The first middleware added is the outermost.
    /// </summary>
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

    internal static void AddQueue<TJob>(
        ISwarmBuilder builder,
        string name,
        JsonTypeInfo<TJob> json,
        Action<JobOptions>? configure,
        Func<IServiceProvider, IJobHandler<TJob>>? getHandler
    )
    {
        // Handlers without arguments share one job type, so only names can select their kinds.
        Type? type = typeof(TJob) == typeof(EmptyJob) ? null : typeof(TJob);
        AddWork(builder, name, type, configure, (offer, options, services) =>
        {
            // Clone the offer, so that the kind's former names do not share its schedules.
            var kind = new TypedJobWork<TJob>(offer.Clone(), options, services, json, getHandler) { Type = type };
            services.GetService<DeclaredSchedules>()?.AddTo(kind);
            return kind;
        });
        builder.Services.AddSingleton(new AddedQueue<TJob>(name, json, HasHandler: getHandler is not null));
    }

    private static void AddWork(
        ISwarmBuilder builder,
        string name,
        Type? type,
        Action<JobOptions>? configure,
        Func<WorkOffer, JobOptions, IServiceProvider, JobWork> create,
        Action<JobOptions, IServiceProvider>? postConfigure = null
    )
    {
        string id = builder.AddClaims(WorkKind.Job, name, type);
        IServiceCollection services = builder.Services;
        WorkOptions.Add(services, name, configure);
        if (!services.Any(static s => s.ServiceType == typeof(JobCatalog)))
        {
            builder.AddJobQueue(JobQueueOptions.DefaultName);
        }

        services.AddSingleton<ClaimWork>(s =>
        {
            JobOptions options = WorkOptions.Create<JobOptions>(s, name).Copy();
            postConfigure?.Invoke(options, s);
            options.Validate(name);
            WorkOffer offer = CreateOffer(id, options, s);
            ClaimWork[] aliases =
            [
                .. options.FormerNames.Select(former =>
                    create(offer.WithWork(ClaimIds.OfWork(WorkKind.Job, former)).WithRenamedTo(id), options, s)
                ),
            ];
            JobWork kind = create(offer, options, s);
            kind.Aliases = aliases;
            return kind;
        });
        services.TryAddScoped<CurrentJob>();
        services.TryAddScoped(static s =>
            s.GetRequiredService<CurrentJob>().Attempt
            ?? throw new InvalidOperationException(
                "JobAttempt is only available in a job. In a service that is also used outside jobs, inject CurrentJob instead."
            )
        );
        services.TryAddSingleton(static s => new JobCatalog(s));
        services.TryAddSingleton<JobSink, ClusterJobSink>();
        services.TryAddSingleton(static s => new SinkJobConnection(s.GetRequiredService<JobSink>()).CreateManager());

        // These are transient so that middleware is resolved from the caller's scope.
        services.TryAddTransient<IJobClient>(CreateClient);
        services.TryAddTransient<IJobBatches>(static s => new JobBatches(CreateClient(s)));
        services.TryAddTransient(static s => new JobPipeline(s));
        services.TryAddTransient<IJobSchedules>(static s => new JobSchedules(s));
    }

    private static JobClient CreateClient(IServiceProvider scope) =>
        new(scope.GetRequiredService<JobCatalog>(), scope, scope.GetRequiredService<JobSink>());

    private static WorkOffer CreateOffer(string id, JobOptions options, IServiceProvider services)
    {
        string kind = ClaimIds.GetName(id);
        DeclaredQueue? queue = services
            .GetServices<DeclaredQueue>()
            .FirstOrDefault(declared => declared.Name.Equals(options.Queue, StringComparison.OrdinalIgnoreCase));
        if (queue is null)
        {
            string problem =
                $"The job kind '{kind}' uses the queue '{options.Queue}', which is not declared. "
                + $"Call AddJobQueue(\"{options.Queue}\"), or correct JobOptions.Queue.";
            throw new OptionsValidationException(kind, typeof(JobOptions), [problem]);
        }

        queue.Options.Validate(queue.Name);
        return new WorkOffer
        {
            Work = id,
            Queue = queue.Name,
            Concurrency = (uint)queue.Options.Concurrency,
            Limits = queue.Options.Limits.ToMessage(),
            MaxConcurrency = (uint)(options.MaxConcurrency ?? 0),
            KeepFailedMs = (long)(options.FailedRetention?.TotalMilliseconds ?? 0),
        };
    }

    private sealed record DeclaredQueue(string Name, JobQueueOptions Options);

    internal sealed record AddedQueue<TJob>(string Name, JsonTypeInfo<TJob> Json, bool HasHandler);
}
