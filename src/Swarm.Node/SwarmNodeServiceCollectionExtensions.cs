// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Agent;
using Swarm.Agent.Internal;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a cluster node without optional features. Most applications call <c>AddSwarmNode</c> from Swarm.Hosting instead.</summary>
public static class SwarmNodeServiceCollectionExtensions
{
    // It is longer than the usual cache of DNS, which can hide a stopping host from its successor.
    private static readonly TimeSpan MaxHandoverTimeout = TimeSpan.FromSeconds(45);

    /// <summary>
    /// Adds a node without jobs, keys or locks. It starts and stops with the host. Add executors or features to the returned builder.
    /// </summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="configure">
    /// Sets the options of the node. Default: no changes. Then the node creates its own cluster, which only this machine can reach.
    /// </param>
    /// <returns>The builder, to add work and executors.</returns>
    /// <remarks>
    /// The node is checked when the host starts. If an option is not valid, the start throws an <see cref="OptionsValidationException"/>. If
    /// the node cannot start for another reason, it throws a <see cref="SwarmException"/>. Examples are a node without work and a port that is
    /// in use.
    /// <para>
    /// In a web application, this method decorates the <c>IServer</c> of Kestrel. The only effect: if the host is stopped while the node starts,
    /// the application ends normally, and not with an <see cref="OperationCanceledException"/> of Kestrel.
    /// </para>
    /// </remarks>
    public static ISwarmBuilder AddSwarmNodeCore(this IServiceCollection services, Action<SwarmNodeOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(s => s.ServiceType != typeof(SwarmNode)))
        {
            services.AddOptions<SwarmNodeOptions>().ValidateOnStart();
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<SwarmNodeOptions>, SwarmNodeOptionsValidator>());
            services.TryAddSingleton(TimeProvider.System);
            services.TryAddSingleton<IMailboxFactory>(s => new ThreadPoolMailboxFactory(s.GetRequiredService<TimeProvider>()));
            services.TryAddSingleton<IIdGenerator>(SystemIdGenerator.Instance);
            services.TryAddSingleton<CertificateIssuer>(_ => new OperatingSystemCertificateIssuer());
            services.AddSingleton(static s => new DeferredLoggerFactory(s.GetRequiredService<ILoggerFactory>()));
            services.AddSingleton(s => new LimitedLoggerFactory(
                s.GetRequiredService<DeferredLoggerFactory>(),
                s.GetRequiredService<TimeProvider>()
            ));
            services.TryAddSingleton<INodeTransport>(s => new KestrelNodeTransport(loggers: s.GetRequiredService<LimitedLoggerFactory>()));
            services.TryAddSingleton(static s =>
                NodeStateDirectory.OpenWhenFree(
                    s.GetRequiredService<IOptions<SwarmNodeOptions>>().Value,
                    s.GetRequiredService<CertificateIssuer>(),
                    s.GetRequiredService<ILogger<SwarmNode>>(),
                    s.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None
                )
            );
            services.TryAddSingleton(static s => new NodePaths(s.GetRequiredService<NodeStateDirectory>().Path));
            if (InspectionTool.Find() is { } tool)
            {
                ApplicationWithoutNode.Configure(services, tool);
            }
            services.TryAddSingleton<INodeIdentityStore>(s => s.GetRequiredService<NodeStateDirectory>());
            services.TryAddSingleton<ITaskStateStore>(s => new FileTaskStateStore(
                s.GetRequiredService<NodeStateDirectory>().File("tasks.db"),
                s.GetRequiredService<IMailboxFactory>(),
                s.GetRequiredService<LimitedLoggerFactory>().CreateLogger<FileTaskStateStore>()
            ));
            services.AddSingleton(CreateNode);
            services.TryAddSingleton(s => s.GetRequiredService<SwarmNode>().Client);
            services.TryAddSingleton<Func<GatewayStorage?>>(static s => () => FindGatewayStorage(s));
            services.AddSingleton<NodeProbes>();
            services.AddSingleton<SwarmNodeHostedService>();
            services.AddHostedService(static s => s.GetRequiredService<SwarmNodeHostedService>());
            services
                .AddOptions<InProcessExecutorOptions>()
                .Configure<IServiceProvider>(
                    static (options, s) =>
                        options.ApplicationStarted = s.GetService<IHostApplicationLifetime>()?.ApplicationStarted ?? new(canceled: true)
                );
            StoppableWebServer.AddTo(services);
        }

        if (configure is not null)
        {
            services.Configure(configure);
        }

        return new SwarmBuilder(services);
    }

    /// <summary>Adds a node without jobs, keys or locks, and reads its options from configuration.</summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="configuration">
    /// A section whose keys are the paths in <see cref="SwarmNodeOptions"/>, such as <c>Peers</c> and <c>Addresses:Listen</c>.
    /// A list is an array, or a text with commas. A time has the form
    /// <c>90s</c> or <c>00:01:30</c>. The section can be empty or missing.
    /// </param>
    /// <param name="featureSections">The names of child sections that features read and validate themselves.</param>
    /// <returns>The builder, to add work and executors.</returns>
    /// <remarks>If a key is unknown or its value has the wrong form, the start of the host throws a <see cref="SwarmException"/> that names the key.</remarks>
    /// <exception cref="ArgumentException">A feature section's name is empty, nested, or used by the node.</exception>
    public static ISwarmBuilder AddSwarmNodeCore(
        this IServiceCollection services,
        IConfiguration configuration,
        params string[] featureSections
    )
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(featureSections);
        if (!featureSections.All(NodeConfiguration.IsFreeSection))
        {
            throw new ArgumentException("A feature section needs a top-level name that the node does not use.", nameof(featureSections));
        }

        services
            .AddOptions<SwarmNodeOptions>()
            .Configure<IServiceProvider>(
                (_, provider) =>
                {
                    if (configuration is IConfigurationSection section && provider.GetService<IConfiguration>() is { } root)
                    {
                        NodeConfiguration.CheckUnderscores(root, section);
                    }
                }
            );
        return services.AddSwarmNodeCore(options => NodeConfiguration.Bind(configuration, options, featureSections));
    }

    private static SwarmNode CreateNode(IServiceProvider services)
    {
        // First check what can be wrong, then create services that open files. Create the directory before the executors, because they
        // store data in it. Its error messages are the clearest. It is also unlocked only after the executors have stopped.
        SwarmNodeOptions options = services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
        IServiceProviderIsService? registered = services.GetService<IServiceProviderIsService>();
        if (registered?.IsService(typeof(IExecutor)) == false)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "the node has no executor and no work. Call UseDockerExecutor() or UseProcessExecutor() on the result of AddSwarmNode(…), "
                    + "or add a queue, other work or the broadcast."
            );
        }

        bool hasServices = registered?.IsService(typeof(ServiceDeclaration)) == true;
        bool hasFeatures = registered?.IsService(typeof(HostFeatureContext)) == true;

        // A node that only runs tasks does not call its manager features during startup.
        IEnumerable<ManagerFeature> features = hasFeatures ? services.GetServices<ManagerFeature>() : [];
        StartupWarmup.Begin(options, hasServices, features, services.GetRequiredService<ILogger<SwarmNode>>());

        SwarmManagerOptions manager = CreateManagerOptions(services);
        INodeIdentityStore identity = services.GetRequiredService<INodeIdentityStore>();
        IExecutor[] executors = [.. services.GetServices<IExecutor>()];
        IIdGenerator ids = services.GetRequiredService<IIdGenerator>();
        INodeTransport transport = services.GetRequiredService<INodeTransport>();
        var dependencies = new SwarmNodeDependencies
        {
            Identity = identity,
            Tasks = services.GetRequiredService<ITaskStateStore>(),
            Transport = transport,
            Issuer = services.GetRequiredService<CertificateIssuer>(),
            Mailboxes = services.GetRequiredService<IMailboxFactory>(),
            Ids = ids,
            // So a test that replaces the generator also gets the same random delays in each run.
            Seed = BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(ids.NewId()))),
            Loggers = services.GetRequiredService<LimitedLoggerFactory>(),
            Executors = executors,
            ManagerState = services.GetService<ManagerStateDirectory>()
                ?? new ManagerStateDirectory((identity as NodeStateDirectory)?.Path ?? options.StateDirectory)
                {
                    KeepsBackup = hasFeatures,
                },
            Manager = manager,
            Consensus = services.GetService<ManagerConsensusOptions>()
                ?? services.GetRequiredService<IOptions<ManagerConsensusOptions>>().Value,
            Discovery = services.GetService<IManagerDiscovery>(),

            Meters = services.GetService<IMeterFactory>(),
            Network = services.GetService<MachineNetwork>() ?? MachineNetwork.For(transport),
            Agent = CreateAgentOptions(services, options),
            HasVitalSession = hasFeatures,
            LacksVolume =
                hasFeatures
                && options is { Peers.Count: 0, Storage.IsEphemeral: null }
                && (services.GetService<StateStorage>() ?? StateStorage.Of(identity)).IsTemporary,
            HandoverTimeout = GetHandoverTimeout(services),
        };

        // A worker must report wrong options now, and not at its promotion.
        dependencies.Consensus.Validate();
        manager.ValidateLimits();
        return new SwarmNode(options, dependencies);
    }

    // The rest of the time is for the stop of the node's parts.
    private static TimeSpan GetHandoverTimeout(IServiceProvider services)
    {
        TimeSpan limit = (StopTimes.Of(services).Timeout * 2 / 3) ?? SwarmNodeDependencies.DefaultHandoverTimeout;
        return limit < MaxHandoverTimeout ? limit : MaxHandoverTimeout;
    }

    // A node with another store for its identity has no directory.
    private static GatewayStorage? FindGatewayStorage(IServiceProvider services)
    {
        SwarmNode node = services.GetRequiredService<SwarmNode>();
        return services.GetRequiredService<INodeIdentityStore>() is NodeStateDirectory directory
            ? new GatewayStorage(directory.GatewayFile, () => node.Credentials.Current?.Pair.KeyPem)
            : null;
    }

    private static SwarmManagerOptions CreateManagerOptions(IServiceProvider services)
    {
        SwarmManagerOptions manager = services.GetService<SwarmManagerOptions>()
            ?? services.GetRequiredService<IOptions<SwarmManagerOptions>>().Value;
        ManagerExtensions.AddTo(manager, services);
        manager.VolumePlugins ??= services.GetService<IVolumePlugins>();
        return manager;
    }

    private static SwarmAgentOptions CreateAgentOptions(IServiceProvider services, SwarmNodeOptions node)
    {
        SwarmAgentOptions agent = services.GetRequiredService<IOptions<SwarmAgentOptions>>().Value;
        agent.Networks ??= services.GetService<INodeNetworks>();
        agent.TrafficSources = services.GetServices<ITrafficSource>;
        agent.Metrics = [.. services.GetServices<Swarm.Agent.Internal.ApplicationMetric>()];
        agent.VolumePlugins ??= services.GetService<IVolumePlugins>();

        if (string.IsNullOrEmpty(agent.VolumeDirectory))
        {
            // Storage plugins have another working directory.
            agent.VolumeDirectory = Path.Combine(Path.GetFullPath(node.StateDirectory), "volumes");
        }

        // After the shutdown timeout of the host, the process ends and everything that still runs is killed. Stop the tasks after 90 % of
        // this time, so that the node can still report to the manager.
        if (StopTimes.Of(services).Timeout * 0.9 is { } limit && limit < agent.DrainTimeout)
        {
            agent.DrainTimeout = limit;
        }

        return agent;
    }

    private sealed class SwarmBuilder(IServiceCollection services) : ISwarmBuilder
    {
        public IServiceCollection Services { get; } = services;
    }
}
