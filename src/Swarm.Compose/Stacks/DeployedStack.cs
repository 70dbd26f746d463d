// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A snapshot of a stack's objects in the cluster. Immutable.</summary>
public sealed class DeployedStack
{
    private readonly ILookup<string, Service> _services;
    private readonly Network[] _networks;
    private readonly ILookup<string, Secret> _secrets;
    private readonly ILookup<string, Config> _configs;

    /// <summary>Creates a snapshot by selecting the stack's objects from the cluster's.</summary>
    /// <param name="name">The stack name.</param>
    /// <param name="services">The services in the cluster. Planning checks only these for conflicts.</param>
    /// <param name="networks">All networks in the cluster, because services can use other stacks' networks.</param>
    /// <param name="secrets">All secrets in the cluster.</param>
    /// <param name="configs">All configs in the cluster.</param>
    public DeployedStack(
        string name,
        IEnumerable<Service> services,
        IEnumerable<Network> networks,
        IEnumerable<Secret> secrets,
        IEnumerable<Config> configs
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(networks);
        ArgumentNullException.ThrowIfNull(secrets);
        ArgumentNullException.ThrowIfNull(configs);
        _networks = [.. networks];
        Secret[] allSecrets = [.. secrets];
        Config[] allConfigs = [.. configs];
        _secrets = IndexVersions(allSecrets);
        _configs = IndexVersions(allConfigs);
        Name = name;
        AllServices = [.. services];
        Services = Select(AllServices);
        _services = Services.ToLookup(static s => ObjectNaming.GetName(s), StringComparer.OrdinalIgnoreCase);
        Networks = Select(_networks);
        Secrets = Select(allSecrets);
        Configs = Select(allConfigs);
    }

    /// <summary>Gets the name of the stack.</summary>
    public string Name { get; }

    /// <summary>Gets the services, ordered by name.</summary>
    public IReadOnlyList<Service> Services { get; }

    /// <summary>Gets the networks, ordered by name.</summary>
    public IReadOnlyList<Network> Networks { get; }

    /// <summary>Gets the secrets, ordered by name. Each version is listed separately.</summary>
    public IReadOnlyList<Secret> Secrets { get; }

    /// <summary>Gets the configs, ordered by name. Each version is listed separately.</summary>
    public IReadOnlyList<Config> Configs { get; }

    /// <summary>Gets whether the stack has no objects in the cluster.</summary>
    public bool IsEmpty => Services.Count + Networks.Count + Secrets.Count + Configs.Count == 0;

    /// <summary>Gets all services in the cluster, including those outside the stack.</summary>
    internal IReadOnlyList<Service> AllServices { get; }

    /// <summary>Gets all networks in the cluster, including those outside the stack.</summary>
    internal IReadOnlyList<Network> AllNetworks => _networks;

    /// <summary>Finds a service in the stack.</summary>
    /// <param name="name">The name in the cluster.</param>
    /// <returns>The service, or null if it does not exist.</returns>
    internal Service? FindService(string name) => _services[name].FirstOrDefault();

    /// <summary>Finds a network anywhere in the cluster.</summary>
    /// <param name="name">The network name or ID.</param>
    /// <returns>The network, or null if it does not exist.</returns>
    internal Network? FindNetwork(string name) =>
        Array.Find(_networks, n => n.Id == name) ?? Array.Find(_networks, n => IsSame(ObjectNaming.GetName(n), name));

    /// <summary>Finds the latest version of any secret in the cluster.</summary>
    /// <param name="name">The original name, without a version suffix.</param>
    /// <returns>The secret, or null if it does not exist.</returns>
    internal Secret? FindSecret(string name) => FindLatest(_secrets, name);

    /// <summary>Finds the latest version of any config in the cluster.</summary>
    /// <param name="name">The original name, without a version suffix.</param>
    /// <returns>The config, or null if it does not exist.</returns>
    internal Config? FindConfig(string name) => FindLatest(_configs, name);

    // Each version is found by its own name and by the original one.
    private static ILookup<string, T> IndexVersions<T>(T[] all)
        where T : class, IStoreObject =>
        (
            from version in all
            from name in ((string[])[version.Name, DataVersion.Of(version.GetAnnotations()).Name]).Distinct(
                StringComparer.OrdinalIgnoreCase
            )
            select (Name: name, Version: version)
        ).ToLookup(static entry => entry.Name, static entry => entry.Version, StringComparer.OrdinalIgnoreCase);

    private static T? FindLatest<T>(ILookup<string, T> index, string name)
        where T : class, IStoreObject
    {
        T[] versions = [.. index[name]];

        // A versioned name such as password.v2 selects that exact version.
        T? named = Array.Find(versions, v => IsSame(v.Name, name));
        if (named is not null && DataVersion.Of(named.GetAnnotations()).Number > 1)
        {
            return named;
        }

        return DataVersion.Sort(versions.Where(v => IsSame(DataVersion.Of(v.GetAnnotations()).Name, name))) is [.., var latest]
            ? latest
            : null;
    }

    private static bool IsSame(string first, string second) => string.Equals(first, second, StringComparison.OrdinalIgnoreCase);

    private T[] Select<T>(IEnumerable<T> objects)
        where T : class, IStoreObject =>
        [
            .. objects
                .Where(o => o.GetAnnotations()?.Labels.TryGetValue(StackLabels.Namespace, out string? stack) == true && stack == Name)
                .OrderBy(static o => o.Name, StringComparer.Ordinal),
        ];
}
