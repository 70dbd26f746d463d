// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The objects of a stack that exist in a cluster. Immutable.</summary>
public sealed class DeployedStack
{
    private readonly Network[] _networks;
    private readonly Secret[] _secrets;
    private readonly Config[] _configs;

    /// <summary>Finds the objects of a stack.</summary>
    /// <param name="name">The name of the stack.</param>
    /// <param name="services">The services of the cluster. A plan finds conflicts only with these services.</param>
    /// <param name="networks">All networks of the cluster. Services can also use networks of other stacks.</param>
    /// <param name="secrets">All secrets of the cluster.</param>
    /// <param name="configs">All configs of the cluster.</param>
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
        _secrets = [.. secrets];
        _configs = [.. configs];
        Name = name;
        AllServices = [.. services];
        Services = Select(AllServices);
        Networks = Select(_networks);
        Secrets = Select(_secrets);
        Configs = Select(_configs);
    }

    /// <summary>Gets the name of the stack.</summary>
    public string Name { get; }

    /// <summary>Gets the services, ordered by name.</summary>
    public IReadOnlyList<Service> Services { get; }

    /// <summary>Gets the networks, ordered by name.</summary>
    public IReadOnlyList<Network> Networks { get; }

    /// <summary>Gets the secrets, ordered by name. Each version is a secret of its own.</summary>
    public IReadOnlyList<Secret> Secrets { get; }

    /// <summary>Gets the configs, ordered by name. Each version is a config of its own.</summary>
    public IReadOnlyList<Config> Configs { get; }

    /// <summary>Gets whether the cluster has no object of the stack.</summary>
    public bool IsEmpty => Services.Count + Networks.Count + Secrets.Count + Configs.Count == 0;

    /// <summary>Gets the services of the cluster, also those outside the stack.</summary>
    internal IReadOnlyList<Service> AllServices { get; }

    /// <summary>Gets the networks of the cluster, also those outside the stack.</summary>
    internal IReadOnlyList<Network> AllNetworks => _networks;

    /// <summary>Finds a service of the stack.</summary>
    /// <param name="name">The name in the cluster.</param>
    /// <returns>The service. Null if it does not exist.</returns>
    internal Service? FindService(string name) => Services.FirstOrDefault(s => IsSame(ObjectNaming.GetName(s), name));

    /// <summary>Finds a network of the cluster.</summary>
    /// <param name="name">The name or the id.</param>
    /// <returns>The network. Null if it does not exist.</returns>
    internal Network? FindNetwork(string name) =>
        Array.Find(_networks, n => n.Id == name) ?? Array.Find(_networks, n => IsSame(ObjectNaming.GetName(n), name));

    /// <summary>Finds the latest version of a secret of the cluster.</summary>
    /// <param name="name">The name of its first version.</param>
    /// <returns>The secret. Null if it does not exist.</returns>
    internal Secret? FindSecret(string name) => FindLatest(_secrets, name);

    /// <summary>Finds the latest version of a config of the cluster.</summary>
    /// <param name="name">The name of its first version.</param>
    /// <returns>The config. Null if it does not exist.</returns>
    internal Config? FindConfig(string name) => FindLatest(_configs, name);

    private static T? FindLatest<T>(T[] versions, string name)
        where T : class, IStoreObject
    {
        // The name of a later version means exactly this version.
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
