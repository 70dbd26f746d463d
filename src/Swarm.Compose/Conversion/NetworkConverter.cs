// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts networks, and the connections of services to them.</summary>
internal static class NetworkConverter
{
    private const string Kind = "network";
    private const string Default = "default";

    // In these networks, services have no names.
    private static readonly string[] _withoutNames = [Default, NetworkObjects.Host, NetworkObjects.Bridge, "none"];

    /// <summary>Gets the networks of a service.</summary>
    /// <param name="service">The long form of the service.</param>
    /// <returns>The keys of the networks, and the options of the connections. Containers without networks use the network <c>default</c>.</returns>
    public static IReadOnlyList<ComposeEntry> GetNetworks(ComposeMap service)
    {
        if (service.Map("networks") is { Entries.Count: > 0 } networks)
        {
            return networks.Entries;
        }

        if (ProcessConverter.IsProcess(service) || HasNoNetwork(service))
        {
            return [];
        }

        return [new ComposeEntry(Default, service.At, ComposeMap.Empty)];
    }

    /// <summary>Finds the definition of a network.</summary>
    /// <param name="network">The key of the network in a service.</param>
    /// <param name="names">The names of the stack.</param>
    /// <returns>The definition. The network <c>default</c> does not need one.</returns>
    /// <exception cref="SwarmException">The file does not define the network.</exception>
    public static ComposeMap Find(ComposeEntry network, StackNames names)
    {
        if (names.TryFind(Kind, network.Key) is { } declared)
        {
            return declared;
        }

        return network.Key == Default ? ComposeMap.Empty : names.Find(network.At, Kind, network.Key);
    }

    /// <summary>Connects the tasks of a service to its networks.</summary>
    /// <param name="key">The key of the service. Other services in the same network find it by this name.</param>
    /// <param name="service">The long form of the service.</param>
    /// <param name="spec">The spec of the service. It changes.</param>
    /// <param name="names">The names of the stack.</param>
    /// <exception cref="SwarmException">The file does not define a network.</exception>
    public static void Join(string key, ComposeMap service, ServiceSpec spec, StackNames names)
    {
        IEnumerable<(string Name, ComposeMap Options)> networks = GetNetworks(service)
            .Select(n => (names.GetName(n.Key, Find(n, names)), (ComposeMap)n.Value));
        foreach ((string name, ComposeMap options) in networks.OrderBy(static n => n.Name, StringComparer.Ordinal))
        {
            string[] aliases = [.. options.Texts("aliases")];
            new ServiceBuilder(spec).Network(name, _withoutNames.Contains(name) ? aliases : [.. aliases, key]);
            StackNames.AddAll(spec.Task.Networks[^1].DriverAttachmentOpts, options.Map("driver_opts"));
        }

        if (HasNoNetwork(service))
        {
            new ServiceBuilder(spec).Network(EgressPolicy.NoneText);
        }
    }

    /// <summary>Converts a network.</summary>
    /// <param name="key">The key of the network.</param>
    /// <param name="network">Its definition.</param>
    /// <param name="names">The names of the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <exception cref="SwarmException">A value is not valid.</exception>
    public static NetworkSpec Convert(string key, ComposeMap network, StackNames names, ComposeScope scope)
    {
        var spec = new NetworkSpec
        {
            Annotations = names.Annotate(names.GetName(key, network), network.Map("labels")),
            DriverConfig = StackNames.ToDriver(network.Text("driver", NetworkObjects.Overlay), network.Map("driver_opts")),
            Attachable = network.Flag("attachable"),
            Internal = network.Flag("internal"),
            Ipv6Enabled = network.Flag("enable_ipv6"),
        };
        if (network.Map("ipam") is { } ipam && (ipam.Text("driver").Length > 0 || ipam.List("config").Count > 0))
        {
            spec.Ipam = new IPAMOptions { Driver = new Driver { Name = ipam.Text("driver", SwarmDefaults.IpamDriver) } };
            foreach (ComposeMap config in ipam.List("config").Cast<ComposeMap>())
            {
                new NetworkBuilder(spec).Subnet(config.Text("subnet"), config.Text("gateway"), config.Text("ip_range"));
                StackNames.AddAll(spec.Ipam.Configs[^1].Reserved, config.Map("aux_addresses"));
            }
        }

        StackConverter.Check(network.At, () => SpecValidator.Validate(spec));
        if (spec.DriverConfig.Name != NetworkObjects.Overlay)
        {
            scope.Warn(
                network.At,
                $"with the driver {spec.DriverConfig.Name}, services reach each other only on the same node. Remove the driver to connect all nodes"
            );
        }

        return spec;
    }

    private static bool HasNoNetwork(ComposeMap service) => service.Text("network_mode") == EgressPolicy.NoneText;
}
