// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Agent;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Scheduler;
using Swarm.Store;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for adding services, shared data, plugins and manager extensions to a node.</summary>
public static partial class SwarmBuilderExtensions
{
    /// <summary>Sets a fixed list of managers.</summary>
    /// <param name="addresses">The manager addresses, in HOST:PORT format.</param>
    public static ISwarmBuilder UseManagers(this ISwarmBuilder builder, params string[] addresses) =>
        builder.UseManagerDiscovery(_ => new StaticManagerDiscovery(addresses));

    /// <summary>Discovers managers by resolving a DNS name.</summary>
    /// <param name="name">The DNS name.</param>
    /// <param name="port">The port on which the managers listen.</param>
    public static ISwarmBuilder UseManagersFromDns(this ISwarmBuilder builder, string name, int port) =>
        builder.UseManagerDiscovery(_ => new DnsManagerDiscovery(name, port));

    /// <summary>Uses a custom manager discovery provider, replacing any configured earlier.</summary>
    /// <param name="create">A factory that creates the provider.</param>
    /// <remarks>Discovery locates managers after the node has joined. To join, set <see cref="NodeClusterOptions.JoinAddress"/>.</remarks>
    public static ISwarmBuilder UseManagerDiscovery(this ISwarmBuilder builder, Func<IServiceProvider, IManagerDiscovery> create)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(create);
        builder.Services.Replace(ServiceDescriptor.Singleton(create));
        return builder;
    }

    /// <summary>
    /// Adds a controller, which updates the store to bring the current state in line with the desired state. The leader creates a new
    /// instance for each leadership term. Add it on all nodes that can become managers.
    /// </summary>
    /// <remarks>
    /// The host also creates an instance at startup to validate its dependencies. Do not register the type as a service. Startup fails if
    /// the controller shares its name with another, including a built-in one.
    /// </remarks>
    /// <typeparam name="T">The controller type. Its constructor can take singleton services.</typeparam>
    public static ISwarmBuilder AddController<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder
    )
        where T : class, IController
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<HostFeature, ControllerValidator>());
        builder.Services.AddSingleton(new ControllerRegistration(Create));
        return EnsureExecutor(builder);

        static IController Create(IServiceProvider services)
        {
            try
            {
                return ActivatorUtilities.CreateInstance<T>(services);
            }
            catch (Exception e)
            {
                // Without an instance there is no Name, so only this message can identify the controller.
                throw new InvalidOperationException($"Cannot create the controller {typeof(T).Name}: {e.Message}", e);
            }
        }
    }

    /// <summary>Adds the reconciler for a kind of custom resource. Add it on all nodes that can become managers.</summary>
    /// <typeparam name="TReconciler">Resolved from a new scope for each call. Registered as scoped unless it is already registered.</typeparam>
    /// <typeparam name="TSpec">The desired state, which clients write.</typeparam>
    /// <typeparam name="TStatus">The observed state, which the reconciler reports.</typeparam>
    /// <exception cref="InvalidOperationException">The kind already has a reconciler.</exception>
    public static ISwarmBuilder AddReconciler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TReconciler,
        TSpec,
        TStatus
    >(this ISwarmBuilder builder, ResourceKind<TSpec, TStatus> kind, Action<ReconcilerOptions>? configure = null)
        where TReconciler : class, IReconciler<TSpec, TStatus>
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(kind);
        if (builder.Services.Any(s => s.ImplementationInstance is ReconcilerRegistration other && other.Kind == kind.Name))
        {
            throw new InvalidOperationException($"The kind '{kind.Name}' already has a reconciler. Call AddReconciler once per kind.");
        }

        builder.Services.TryAddScoped<TReconciler>();
        builder.Services.AddSingleton(
            new ReconcilerRegistration(kind.Name, (manager, services) =>
                manager.AddReconciler(kind, new ScopedReconciler<TReconciler, TSpec, TStatus>(services), configure)
            )
        );
        return EnsureExecutor(builder);
    }

    /// <summary>Adds a feature with its own resource kinds, controllers and gRPC methods. Add it on all nodes that can become managers.</summary>
    /// <remarks>If its name, kinds or methods conflict with Swarm's or another feature's, the host fails to start.</remarks>
    /// <typeparam name="T">Created once, with the node. Its constructor can take singletons, but not the node or its client.</typeparam>
    public static ISwarmBuilder AddManagerFeature<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder
    )
        where T : ManagerFeature
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<ManagerFeature, T>());

        // Every node needs an executor, even one that only hosts a feature.
        return EnsureExecutor(builder);
    }

    /// <summary>Adds a feature that starts and stops with this node, whatever its role. Adding a type again has no effect.</summary>
    /// <typeparam name="T">Registered as a singleton. It can inject <see cref="HostFeatureContext"/> and other singletons.</typeparam>
    public static ISwarmBuilder AddHostFeature<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder
    )
        where T : HostFeature
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton(static services => new HostFeatureContext(services));
        builder.Services.TryAddSingleton<T>();
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<HostFeature, T>(static s => s.GetRequiredService<T>()));
        return EnsureExecutor(builder);
    }

    /// <summary>
    /// Adds a placement plugin, which helps the scheduler choose nodes for tasks. A single instance is created with the node. Add it on all
    /// nodes that can become managers. The leader logs any mismatch between managers.
    /// </summary>
    /// <typeparam name="T">The plugin type. Its constructor can take singleton services, but not the node or its client.</typeparam>
    public static ISwarmBuilder AddPlacementPlugin<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder
    )
        where T : class, IPlacementPlugin
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSingleton(new PlacementPluginRegistration(static services => ActivatorUtilities.CreateInstance<T>(services)));
        return builder;
    }

    /// <summary>
    /// Adds a secret driver, which fetches secret values from an external system. A single instance is created with the node. Add it on all
    /// nodes that can become managers.
    /// </summary>
    /// <remarks>A secret selects its driver by name: <c>swarmctl secret create --driver NAME</c>.</remarks>
    /// <typeparam name="T">The driver type. Its constructor can take singleton services, but not the node or its client.</typeparam>
    /// <param name="name">The name of the driver.</param>
    public static ISwarmBuilder AddSecretDriver<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name
    )
        where T : class, ISecretDriver
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        builder.Services.AddSingleton(
            new SecretDriverRegistration(name, static services => ActivatorUtilities.CreateInstance<T>(services))
        );
        return builder;
    }

    /// <summary>
    /// Adds a Container Storage Interface (CSI) plugin for cluster volumes. The plugin is a local process, which may start after the node.
    /// Add it on all nodes that can become managers or whose tasks use its volumes.
    /// </summary>
    /// <param name="name">The name that volumes use to select the plugin.</param>
    /// <param name="socketPath">The path of the Unix socket on which the plugin listens.</param>
    public static ISwarmBuilder AddVolumePlugin(this ISwarmBuilder builder, string name, string socketPath)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(socketPath);
        builder.Services.AddSingleton(new VolumePluginRegistration(name, socketPath));
        builder.Services.TryAddSingleton<IVolumePlugins>(static services => new VolumePluginSockets(
            services.GetServices<VolumePluginRegistration>().Select(static p => KeyValuePair.Create(p.Name, p.Socket))
        ));
        builder
            .Services.AddOptions<SwarmAgentOptions>()
            .Configure<IVolumePlugins>(static (agent, plugins) => agent.UseVolumePlugins(plugins));
        builder.Services.AddSingleton(
            new ManagerSetup(static (manager, s) => manager.UseVolumePlugins(s.GetRequiredService<IVolumePlugins>()))
        );
        return builder;
    }

    /// <summary>
    /// Orders and renews certificates for the host names that gateways publish, from Let's Encrypt or the cluster's ACME CA. Add it on all
    /// nodes that can become managers. A leader without it orders nothing and logs a warning. Existing certificates are kept, and once
    /// there are any, a manager without it reports Degraded.
    /// </summary>
    public static ISwarmBuilder AddAutomaticHttps(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSingleton(new ManagerSetup(static (manager, _) => manager.UseAutomaticHttps()));
        return builder;
    }

    // Every node needs an executor, even one that only hosts leader extensions.
    private static ISwarmBuilder EnsureExecutor(ISwarmBuilder builder) => builder.UseInProcessExecutor(static _ => { });
}
