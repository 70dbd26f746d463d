// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds work that belongs to one host at a time: leader-only work, keys, requests of jobs, and locks.</summary>
public static class SwarmBuilderClaimExtensions
{
    /// <summary>
    /// Adds a hosted service that runs on at most one node at a time. All nodes of the cluster can run it: managers and workers. Dependency
    /// injection creates the service again for each term. Its constructor can request a <see cref="LeaderTerm"/>.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/>, or another hosted service. Do not add the same type with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">
    /// The name of the work, 1 to 256 characters. All nodes must use the same name. Default: the full name of the type. Set a name before
    /// you rename the type, because during the deployment the old and the new type could run at the same time.
    /// </param>
    /// <returns>The builder.</returns>
    /// <remarks>
    /// <para>If the node fails or loses its connection to the managers, another node starts the work after about 6 seconds. If the host
    /// stops normally, another host starts the work as soon as it has ended.</para>
    /// <para>When the node loses its connection, the work gets a stop request. It then has 1.2 seconds to end. If it needs longer, two
    /// nodes can do the same work for some time. The number of the <see cref="LeaderTerm"/> protects your data in this case.
    /// <see cref="SwarmNodeOptions.LeaseDuration"/> makes these times longer.</para>
    /// <para>If the work throws an exception, it starts again after a few seconds, on any node. If it returns, it does not run again in the
    /// same term.</para>
    /// <para>Work with several names spreads over the nodes (<see cref="SwarmNodeOptions.Rebalance"/>). Work that moves ends first, then
    /// starts on the other node.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is not valid, or other work already has this name.</exception>
    /// <exception cref="InvalidOperationException">The application already has 500 kinds of work.</exception>
    public static ISwarmBuilder AddLeaderOnly<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string? name = null
    )
        where T : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(builder);
        name ??= typeof(T).ToString();
        string id = Register(builder, WorkKind.LeaderOnly, name, type: null);
        var options = new KeyedWorkOptions { RestartDelay = SwarmDefaults.RestartDelay, MaxRestartDelay = SwarmDefaults.RestartDelay };
        ScopeValue<LeaderTerm>.AddTo(builder.Services, nameof(AddLeaderOnly));
        builder.Services.AddSingleton<ClaimWork>(services => new KeyedWork(id, options, (run, runner) =>
            RunKeyAsync<T, LeaderTerm>(services, new LeaderTerm(name, run.Claim.FencingToken) { Run = run }, run, runner)
        ));
        return builder;
    }

    /// <summary>
    /// Adds a hosted service that runs once for each key, such as a tenant or a device. Each key has at most one owner, and the keys spread over
    /// the hosts. <see cref="IKeySet{TWork}"/> adds and removes keys. The constructor of the service can request a <see cref="KeyContext"/>.
    /// </summary>
    /// <typeparam name="T">A <see cref="BackgroundService"/>, or another hosted service. Each start of a key gets a new object and scope.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the work: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <remarks>If the work of a key throws an exception, it starts again with exponential backoff. If it returns, only its next owner runs it again.</remarks>
    /// <exception cref="ArgumentException">The name is not valid, or other keyed work has this name or type.</exception>
    public static ISwarmBuilder AddKeyedWork<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name,
        Action<KeyedWorkOptions>? configure = null
    )
        where T : class, IHostedService
    {
        string id = Register(builder, WorkKind.Keyed, name, typeof(T));
        builder.Services.AddOptions<KeyedWorkOptions>(name).Configure(options => configure?.Invoke(options));
        ScopeValue<KeyContext>.AddTo(builder.Services, nameof(AddKeyedWork));
        builder.Services.TryAddSingleton<IKeyOwnerResolver, KeyOwnerResolver>();
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, KeyOwnerCheck>());
        builder.Services.TryAddSingleton<IKeySet<T>>(s => new KeySet<T>(
            id,
            s.GetRequiredService<ClaimRunner>(),
            s.GetRequiredService<SwarmNode>()
        ));
        builder.Services.AddSingleton<ClaimWork>(services =>
        {
            KeyedWorkOptions options = services.GetRequiredService<IOptionsMonitor<KeyedWorkOptions>>().Get(name);
            options.Validate(name);
            return new KeyedWork(id, options, (run, runner) => RunKeyAsync<T, KeyContext>(services, CreateKey(run, runner), run, runner));
        });
        return builder;
    }

    /// <summary>Adds a queue whose requests run in parallel on all hosts, each at least once. <see cref="IJobQueue"/> adds requests.</summary>
    /// <typeparam name="TRequest">The type of the requests. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <param name="name">
    /// The name of the job: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored. Default: the name of the type of the requests.
    /// Set it before you rename the type, otherwise the waiting requests have no handler.
    /// </param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another job has this name or type.</exception>
    [RequiresUnreferencedCode(RequestJson.NeedsReflection)]
    [RequiresDynamicCode(RequestJson.NeedsReflection)]
    public static ISwarmBuilder AddJob<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        Action<JobOptions>? configure = null,
        string? name = null
    )
        where THandler : class, IJobHandler<TRequest>
    {
        return builder.AddJob<TRequest, THandler>(RequestJson.Create<TRequest>(), configure, name);
    }

    /// <summary>Adds a queue of requests with your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="TRequest">The type of the requests. They are stored as JSON.</typeparam>
    /// <typeparam name="THandler">The handler.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="json">Converts the requests, for example a property of your <c>JsonSerializerContext</c>.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <param name="name">
    /// The name of the job: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored. Default: the name of the type of the requests.
    /// Set it before you rename the type, otherwise the waiting requests have no handler.
    /// </param>
    /// <returns>The builder.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or another job has this name or type.</exception>
    public static ISwarmBuilder AddJob<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this ISwarmBuilder builder,
        JsonTypeInfo<TRequest> json,
        Action<JobOptions>? configure = null,
        string? name = null
    )
        where THandler : class, IJobHandler<TRequest>
    {
        ArgumentNullException.ThrowIfNull(json);
        name ??= typeof(TRequest).Name;
        RegisterJob(builder, name, typeof(TRequest), configure, (id, options, scopes) =>
            new HandlerJob<TRequest>(id, options, json, scopes)
        );
        builder.Services.AddScoped<IJobHandler<TRequest>, THandler>();
        return builder;
    }

    /// <summary>
    /// Adds a job that runs at planned times, on one of the hosts. Each attempt gets a new object from dependency injection, in its own scope.
    /// Its constructor can request a <see cref="JobAttempt"/>. <see cref="IJobQueue.TriggerAsync"/> starts an extra run.
    /// </summary>
    /// <typeparam name="T">The work. The run has succeeded if its <c>ExecuteAsync</c> returns before its token is cancelled.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the job: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="cron">The planned times: minute, hour, day, month and day of the week, such as <c>30 3 * * *</c>. At most 256 characters.</param>
    /// <param name="timeZone">The time zone of the planned times, such as <c>Europe/Vienna</c>. Default: UTC.</param>
    /// <param name="configure">Sets the options, such as the retries and the timeout. Default: no changes.</param>
    /// <returns>The builder.</returns>
    /// <remarks>Runs never overlap: a planned time during another run is skipped. Neither the start of a host nor a new schedule starts a run.</remarks>
    /// <exception cref="ArgumentException">The name, the planned times or the time zone is not valid, or another job has this name or type.</exception>
    public static ISwarmBuilder AddJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name,
        string cron,
        string timeZone = "UTC",
        Action<JobOptions>? configure = null
    )
        where T : BackgroundService
    {
        var schedule = new CronSchedule { Expression = ClaimArguments.CheckKey(cron), TimeZone = ClaimArguments.CheckKey(timeZone) };
        if (!CronRule.TryCreate(cron, timeZone, out _, out string? error))
        {
            throw new ArgumentException($"The schedule of the job '{name}' is not valid: {error}.");
        }

        RegisterJob(builder, name, typeof(T), configure, (id, options, scopes) => new ScheduledJob<T>(id, options, schedule, scopes));
        ScopeValue<JobAttempt>.AddTo(builder.Services, "AddJob and a schedule");
        return builder;
    }

    /// <summary>Adds <see cref="IClusterLocks"/>. Further calls do nothing.</summary>
    /// <param name="builder">The builder.</param>
    /// <returns>The builder.</returns>
    public static ISwarmBuilder AddLocks(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.Services.All(static s => s.ServiceType != typeof(LockWork)))
        {
            Register(builder, WorkKind.Lock, "", type: null);
            builder.Services.AddSingleton<LockWork>();
            builder.Services.AddSingleton<ClaimWork>(static services => services.GetRequiredService<LockWork>());
            builder.Services.TryAddSingleton<IClusterLocks, ClusterLocks>();
        }

        return builder;
    }

    private static void RegisterJob(
        ISwarmBuilder builder,
        string name,
        Type type,
        Action<JobOptions>? configure,
        Func<string, JobOptions, IServiceScopeFactory, JobWork> create
    )
    {
        string id = Register(builder, WorkKind.Job, name, type);
        builder.Services.AddOptions<JobOptions>(name).Configure(options => configure?.Invoke(options));
        builder.Services.TryAddSingleton<IJobQueue, JobQueue>();
        builder.Services.AddSingleton<ClaimWork>(services =>
        {
            JobOptions options = services.GetRequiredService<IOptionsMonitor<JobOptions>>().Get(name);
            options.Validate(name);
            return create(id, options, services.GetRequiredService<IServiceScopeFactory>());
        });
    }

    // Returns the id of the work.
    private static string Register(ISwarmBuilder builder, WorkKind kind, string name, Type? type)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        if (!ClaimIds.IsValidName(kind, name))
        {
            string rule =
                kind == WorkKind.LeaderOnly
                    ? $"1 to {ClaimLimits.MaxKeyLength} characters"
                    : $"1 to {ClaimLimits.MaxNameLength} letters, digits, dots, hyphens and underscores";
            throw new ArgumentException($"'{name}' cannot be the name of work. Set a name of {rule}.", nameof(name));
        }

        var added = new Registration(ClaimIds.OfWork(kind, name), kind, type);
        List<Registration> earlier = [.. builder.Services.Select(static s => s.ImplementationInstance).OfType<Registration>()];
        if (earlier.Find(added.ConflictsWith) is { } conflict)
        {
            throw new ArgumentException(
                $"The application already has {ClaimIds.Describe(conflict.Id)}. Use another name and another type.",
                nameof(name)
            );
        }

        if (earlier.Count == ClaimLimits.MaxOffers)
        {
            throw new InvalidOperationException(
                $"An application can have at most {ClaimLimits.MaxOffers} kinds of work. Use keyed work for more."
            );
        }

        builder.Services.AddSingleton(added);
        builder.Services.TryAddSingleton(CreateRunner);

        // A node needs at least one executor, also if the application has no tasks.
        builder.UseInProcessExecutor(static _ => { });
        return added.Id;
    }

    private static ClaimRunner CreateRunner(IServiceProvider services)
    {
        ClaimWork[] work = [.. services.GetServices<ClaimWork>().Where(static w => w.Kind != WorkKind.Job || w.Offer.Concurrency > 0)];
        SwarmNode node = services.GetRequiredService<SwarmNode>();
        SwarmNodeOptions options = services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
        return new ClaimRunner(
            work,
            new ClaimConnection(failures => node.Router.Connect(failures, isVital: true), node.Router.IsOutdated),
            services.GetRequiredService<IMailboxFactory>(),
            services.GetRequiredService<IIdGenerator>().NewId(),
            new LeaseTimes(options.LeaseDuration) { LongDuration = options.LongJobLeaseDuration },
            services.GetRequiredService<DeferredLoggerFactory>().CreateLogger<SwarmNode>(),
            StopTimes.Of(services)
        )
        {
            MinFencingToken = options.MinFencingToken,
            WaitsForRestore = options.WaitsForRestore,
            Load = node.Load,
            HostStarted = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted,
            StartNode = () => services.GetRequiredService<SwarmNodeHostedService>().StartNodeOnce(),
            StartTimeout = options.StartTimeout,
            IsClusterFragile = () =>
                node.IsEphemeral
                && node.Status is { ExpectedManagers: > 1 } status
                && status.Managers.Count - status.MissingManagers.Count < status.ExpectedManagers,
            IsAlone = leaseId => node.Manager?.IsLeaseOfOnlyNode(leaseId) == true,
            FindWebEndpoint = new OwnWebServer(services, options.HttpPort).Find,
            OnProblem = problem => node.ClaimProblem = problem,
        };
    }

    private static KeyContext CreateKey(ClaimRun run, ClaimRunner runner) =>
        new(run.Claim.Key, run.Claim.FencingToken, run.Claim.Data.ToStringUtf8()) { Holder = (run, runner) };

    private static async Task RunKeyAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T, TContext>(
        IServiceProvider services,
        TContext context,
        ClaimRun run,
        ClaimRunner runner
    )
        where T : class, IHostedService
        where TContext : class
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<ScopeValue<TContext>>().Value = context;
        try
        {
            await HostedWork.RunAsync<T>(scope.ServiceProvider, OnStarted, run.Cancellation.Token);
        }
        finally
        {
            runner.LocalKeys.Remove(run);
        }

        void OnStarted(IHostedService service)
        {
            runner.LocalKeys.Add(run, service);
            runner.OnStarted(run);
        }
    }

    private sealed record Registration(string Id, WorkKind Kind, Type? Type)
    {
        public bool ConflictsWith(Registration other) => other.Id == Id || (Type is not null && other.Type == Type && other.Kind == Kind);
    }
}
