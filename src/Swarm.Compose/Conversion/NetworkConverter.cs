// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts networks and service network attachments.</summary>
internal static class NetworkConverter
{
    private const string Kind = "network";
    private const string Default = "default";

    // These built-in networks do not support service aliases.
    private static readonly string[] _withoutNames = [Default, NetworkObjects.Host, NetworkObjects.Bridge, "none"];

    /// <summary>Gets the networks that a service attaches to.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <returns>The network keys and attachment options. A container that lists no networks uses <c>default</c>.</returns>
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
    /// <param name="network">The service's entry for the network.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <returns>The definition, which is empty for an undeclared <c>default</c> network.</returns>
    /// <exception cref="SwarmException">The file does not define the network.</exception>
    public static ComposeMap Find(ComposeEntry network, StackNames names)
    {
        if (names.TryFind(Kind, network.Key) is { } declared)
        {
            return declared;
        }

        return network.Key == Default ? ComposeMap.Empty : names.Find(network.At, Kind, network.Key);
    }

    /// <summary>Attaches a service's tasks to its networks.</summary>
    /// <param name="key">The service key, which other services on the network can use as an alias.</param>
    /// <param name="service">The normalized service definition.</param>
    /// <param name="spec">The service spec to modify.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <exception cref="SwarmException">A network is undefined.</exception>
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
    /// <param name="key">The network key.</param>
    /// <param name="network">Its definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <exception cref="SwarmException">A value is invalid.</exception>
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
                $"with the driver {spec.DriverConfig.Name}, services can reach each other only on the same node. Remove the driver to "
                    + "connect all nodes"
            );
        }

        return spec;
    }

    private static bool HasNoNetwork(ComposeMap service) => service.Text("network_mode") == EgressPolicy.NoneText;
}
