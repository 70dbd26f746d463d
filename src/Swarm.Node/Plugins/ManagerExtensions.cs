// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Hosting.Secrets;
using Swarm.Manager;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>Passes the application's controllers, reconcilers and placement plugins to the manager.</summary>
internal static class ManagerExtensions
{
    /// <summary>Adds everything that the application registered.</summary>
    /// <param name="options">The manager options.</param>
    /// <param name="services">The application's service provider.</param>
    /// <exception cref="SwarmException">InvalidArgument: a registration would have no effect, or a plugin is not valid.</exception>
    public static void AddTo(SwarmManagerOptions options, IServiceProvider services)
    {
        RequireNoService<IController>(services, "AddController");
        RequireNoService<IPlacementPlugin>(services, "AddPlacementPlugin");
        RequireNoService<ISecretDriver>(services, "AddSecretDriver");
        foreach (ControllerRegistration registration in services.GetServices<ControllerRegistration>())
        {
            options.Controllers = [.. options.Controllers, () => registration.Create(services)];
        }

        foreach (ReconcilerRegistration registration in services.GetServices<ReconcilerRegistration>())
        {
            registration.AddTo(options, services);
        }

        foreach (ManagerSetup setup in services.GetServices<ManagerSetup>())
        {
            setup.Apply(options, services);
        }

        foreach (ManagerFeature feature in services.GetServices<ManagerFeature>())
        {
            options.AddFeature(feature);
        }

        options.PlacementPlugins = [.. options.PlacementPlugins, .. CreatePlugins(services)];

        // A restarted node may reuse these options with a new service provider, so replace the drivers added earlier.
        if (options.Dispatcher.SecretDriver is null or SecretDrivers)
        {
            options.Dispatcher.SecretDriver = CreateSecretDrivers(services);
        }
    }

    /// <summary>
    /// Instantiates each controller so that errors surface at startup rather than later on the leader. Call after the node is created,
    /// because controllers may depend on it.
    /// </summary>
    /// <param name="services">The application's service provider.</param>
    /// <exception cref="SwarmException">InvalidArgument: two controllers have the same name.</exception>
    /// <exception cref="InvalidOperationException">A controller dependency is not registered.</exception>
    public static void CheckControllers(IServiceProvider services)
    {
        HashSet<string> names = new(SwarmManager.GetControllerNames([]), StringComparer.Ordinal);
        foreach (ControllerRegistration registration in services.GetServices<ControllerRegistration>())
        {
            IController controller = registration.Create(services);
            string name = controller.Name;
            (controller as IDisposable)?.Dispose();
            if (!names.Add(name))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"two controllers are named '{name}'. Return a unique name from IController.Name."
                );
            }
        }
    }

    // Validate plugins at startup on every node, since a worker may be promoted later.
    private static IPlacementPlugin[] CreatePlugins(IServiceProvider services)
    {
        IPlacementPlugin[] plugins = [.. services.GetServices<PlacementPluginRegistration>().Select(r => r.Create(services))];
        try
        {
            _ = SwarmManager.GetControllerNames(plugins);
            return plugins;
        }
        catch (ArgumentException e)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, e.Message, e);
        }
    }

    private static SecretDrivers CreateSecretDrivers(IServiceProvider services)
    {
        var drivers = new Dictionary<string, ISecretDriver>(StringComparer.Ordinal);
        foreach (SecretDriverRegistration registration in services.GetServices<SecretDriverRegistration>())
        {
            if (!drivers.TryAdd(registration.Name, registration.Create(services)))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"two secret drivers are named '{registration.Name}'. Use a unique name."
                );
            }
        }

        return new SecretDrivers(drivers, new SecretPlugins(SecretPlugins.DockerFolders));
    }

    private static void RequireNoService<T>(IServiceProvider services, string method)
    {
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(T)) == true)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"{typeof(T).Name} is registered as a service, so no manager would use it. "
                    + $"Call {method}<T>() on the result of AddSwarmNode(…) instead."
            );
        }
    }
}

/// <summary>A controller that the application added.</summary>
internal sealed record ControllerRegistration(Func<IServiceProvider, IController> Create);

/// <summary>A reconciler that the application added.</summary>
internal sealed record ReconcilerRegistration(string Kind, Action<SwarmManagerOptions, IServiceProvider> AddTo);

/// <summary>Turns on an optional part of the manager. Only its registering call refers to it, so trimming can remove it.</summary>
internal sealed record ManagerSetup(Action<SwarmManagerOptions, IServiceProvider> Apply);

/// <summary>A placement plugin that the application added.</summary>
internal sealed record PlacementPluginRegistration(Func<IServiceProvider, IPlacementPlugin> Create);

/// <summary>A secret driver that the application added.</summary>
internal sealed record SecretDriverRegistration(string Name, Func<IServiceProvider, ISecretDriver> Create);

/// <summary>A storage plugin that the application has registered.</summary>
internal sealed record VolumePluginRegistration(string Name, string Socket);
