// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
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
using Swarm.Unix.Internal;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a cluster node without optional features. Most applications call <c>AddSwarmNode</c> from Swarm.Hosting instead.</summary>
public static class SwarmNodeServiceCollectionExtensions
{
    // Longer than a typical DNS TTL, because cached records can hide a stopping host from its successor.
    private static readonly TimeSpan MaxHandoverTimeout = TimeSpan.FromSeconds(45);

    /// <summary>
    /// Adds a node without jobs, keys or locks. It starts and stops with the host. Add executors or features to the returned builder.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">
    /// An optional callback that configures the node. It runs after the <c>Swarm</c> configuration section has been applied. By default,
    /// the node creates a cluster reachable only from this machine.
    /// </param>
    /// <returns>A builder for adding work and executors.</returns>
    /// <remarks>
    /// The node is validated at host startup. Invalid options cause an <see cref="OptionsValidationException"/>. Other startup failures,
    /// such as a port conflict or having no work registered, cause a <see cref="SwarmException"/>.
    /// <para>
    /// In a web application, this method decorates Kestrel's <c>IServer</c>, solely so that stopping the host during node startup results
    /// in a clean exit rather than an <see cref="OperationCanceledException"/>.
    /// </para>
    /// </remarks>
    public static ISwarmBuilder AddSwarmNodeCore(this IServiceCollection services, Action<SwarmNodeOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(s => s.ServiceType != typeof(SwarmNode)))
        {
            services.AddOptions<SwarmNodeOptions>().Configure<IServiceProvider>(ApplyDefaults).ValidateOnStart();
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<SwarmNodeOptions>, SwarmNodeOptionsValidator>());
            services.TryAddSingleton(TimeProvider.System);
            services.TryAddSingleton<IMailboxFactory>(s => new ThreadPoolMailboxFactory(s.GetRequiredService<TimeProvider>()));
            services.TryAddSingleton(IIdGenerator.Default);
            services.TryAddSingleton<CertificateIssuer>(_ => CertificateIssuer.Default);
            services.AddSingleton(static s => new DeferredLoggerFactory(s.GetRequiredService<ILoggerFactory>()));
            services.AddSingleton(s => new RateLimitedLoggerFactory(
                s.GetRequiredService<DeferredLoggerFactory>(),
                s.GetRequiredService<TimeProvider>()
            ));
            services.TryAddSingleton<INodeTransport>(s => new KestrelNodeTransport(
                loggers: s.GetRequiredService<RateLimitedLoggerFactory>()
            ));
            services.TryAddSingleton(static s =>
                NodeStateDirectory.OpenWhenFree(
                    s.GetRequiredService<IOptions<SwarmNodeOptions>>().Value,
                    s.GetService<IHostEnvironment>() is { } host
                        ? StateDirectoryGuard.GetOwner(host.ApplicationName, host.EnvironmentName)
                        : null,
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
            services.TryAddSingleton<TaskStateStore>(s =>
                TaskStateStore.InFile(
                    s.GetRequiredService<NodeStateDirectory>().File("tasks.db"),
                    s.GetRequiredService<IMailboxFactory>(),
                    s.GetRequiredService<RateLimitedLoggerFactory>().CreateLogger<TaskStateStore>()
                )
            );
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
    /// <param name="services">The service collection.</param>
    /// <param name="configuration">
    /// A section whose keys are <see cref="SwarmNodeOptions"/> property paths, such as <c>Peers</c> and <c>Addresses:Listen</c>. Lists are
    /// arrays or comma-separated strings, and durations are written as <c>90s</c> or <c>00:01:30</c>. The section can be empty or missing.
    /// </param>
    /// <param name="featureSections">The names of child sections that features read and validate themselves.</param>
    /// <returns>A builder for adding work and executors.</returns>
    /// <remarks>An unknown key or malformed value fails host startup with a <see cref="SwarmException"/> that identifies the key.</remarks>
    /// <exception cref="ArgumentException">A feature section's name is empty, nested, or used by the node.</exception>
    public static ISwarmBuilder AddSwarmNodeCore(
        this IServiceCollection services,
        IConfiguration configuration,
        params string[] featureSections
    )
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(featureSections);
        if (!featureSections.All(NodeConfiguration.IsUnusedSection))
        {
            throw new ArgumentException("A feature section needs a top-level name that the node does not use.", nameof(featureSections));
        }

        services.TryAddSingleton(new ExplicitSection());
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

    /// <summary>
    /// Disables the node, so that any call that needs it throws with the given message. Can be called before or after <c>AddSwarmNode</c>.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void DisableSwarmNode(this IServiceCollection services, string error) =>
        ApplicationWithoutNode.Configure(services, new InspectionTool("test") { Error = error });

    private static void ApplyDefaults(SwarmNodeOptions options, IServiceProvider services)
    {
        const string Name = SwarmNodeOptions.DefaultDirectoryName;
        if (services.GetService<IHostEnvironment>() is { } host && options.StateDirectory == ApplicationFolders.GetDefault(Name))
        {
            options.StateDirectory = StateDirectoryGuard.GetDefault(Name, host.ApplicationName, host.EnvironmentName);
        }

        if (services.GetService<ExplicitSection>() is null && services.GetService<IConfiguration>() is { } root)
        {
            IConfigurationSection section = root.GetSection("Swarm");
            NodeConfiguration.CheckUnderscores(root, section);
            NodeConfiguration.Bind(section, options, "Leases");
        }
    }

    private static SwarmNode CreateNode(IServiceProvider services)
    {
        // Validate before resolving services that open files. Resolve the state directory before the executors that store data in it: it
        // gives the clearest errors, and this order keeps it locked until they have stopped.
        SwarmNodeOptions options = services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
        IServiceProviderIsService? registered = services.GetService<IServiceProviderIsService>();
        if (registered?.IsService(typeof(IExecutor)) == false)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "the node has no executor and no work. On the result of AddSwarmNode(…), call UseDockerExecutor() (package "
                    + "Swarm.Runtime.Docker), UseProcessExecutor() (package Swarm.Runtime.Process) or UseExecutor(), or register work, "
                    + "such as with AddJob, AddSchedule or AddLocks."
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
        StateStorage storage = options.Storage.IsEphemeral is null
            ? services.GetService<StateStorage>() ?? StateStorage.Of(identity, services.GetService<IHostEnvironment>()?.ApplicationName)
            : StateStorage.Durable;
        var dependencies = new SwarmNodeDependencies
        {
            Identity = identity,
            Tasks = services.GetRequiredService<TaskStateStore>(),
            Transport = transport,
            Issuer = services.GetRequiredService<CertificateIssuer>(),
            Mailboxes = services.GetRequiredService<IMailboxFactory>(),
            Ids = ids,
            // Seed from the ID generator so that tests that replace it also get deterministic delays.
            Seed = BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(ids.NewId()))),
            Loggers = services.GetRequiredService<RateLimitedLoggerFactory>(),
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
            UsesLinkForSession = hasFeatures,
            Storage = options.Peers.Count > 0 ? storage.ForPeer() : storage,
            HandoverTimeout = GetHandoverTimeout(services),
        };

        // Fail fast on invalid manager options, rather than when a worker is promoted.
        dependencies.Consensus.Validate();
        manager.ValidateLimits();
        return new SwarmNode(options, dependencies);
    }

    // Reserve the rest of the shutdown timeout for stopping the node's components.
    private static TimeSpan GetHandoverTimeout(IServiceProvider services)
    {
        TimeSpan limit = (ShutdownBudget.Of(services).Timeout * 2 / 3) ?? SwarmNodeDependencies.DefaultHandoverTimeout;
        return limit < MaxHandoverTimeout ? limit : MaxHandoverTimeout;
    }

    // A node with a custom identity store has no state directory.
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
        return manager;
    }

    private static SwarmAgentOptions CreateAgentOptions(IServiceProvider services, SwarmNodeOptions node)
    {
        SwarmAgentOptions agent = services.GetRequiredService<IOptions<SwarmAgentOptions>>().Value;
        agent.Networks ??= services.GetService<INodeNetworks>();
        agent.TrafficSources = services.GetServices<ITrafficSource>;
        agent.Metrics = services.GetServices<ApplicationMetric>().ToDictionary(static m => m.Name, static m => m.Read);

        if (string.IsNullOrEmpty(agent.VolumeDirectory))
        {
            bool mountsVolumes = services.GetService<IVolumePlugins>()?.RequiresDirectories == true;
            agent.VolumeDirectory = VolumeMountDirectory.Choose(node.StateDirectory, mountsVolumes);
        }

        // When the host's shutdown timeout expires, the process exits and anything still running is killed. Stop tasks at 90% of the
        // timeout to leave time to report to the manager.
        if (ShutdownBudget.Of(services).Timeout * 0.9 is { } limit && limit < agent.DrainTimeout)
        {
            agent.DrainTimeout = limit;
        }

        return agent;
    }

    /// <summary>Marks an application that passed its own configuration section, which replaces the default one.</summary>
    private sealed class ExplicitSection;

    private sealed class SwarmBuilder(IServiceCollection services) : ISwarmBuilder
    {
        public IServiceCollection Services { get; } = services;
    }
}
