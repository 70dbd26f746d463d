// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The argument and flags for <c>network create</c>. Both SwarmKit and Docker flag names are accepted.</summary>
internal sealed class NetworkCreateFlags
{
    private readonly Argument<string?> _argument = new("name") { Description = "Name of the new network", Arity = ArgumentArity.ZeroOrOne };

    private readonly Option<string?> _name = Flag.Text("--name", "Network name, as an alternative to the argument", "name");

    private readonly Option<string?> _driver = Flag.Text("--driver", "Network driver (default overlay)", "driver");

    private readonly Option<string[]> _options = Flag.Pairs("--opts", "Network driver options, such as com.docker.network.driver.mtu=1400");

    private readonly Option<string?> _addressDriver = Flag.Text("--ipam-driver", "IP address management driver", "driver");

    private readonly Option<string[]> _addressOptions = Flag.Pairs(
        "--ipam-opt",
        "Options for the IP address management driver (ignored by the 'default' driver)"
    );

    private readonly Option<IPNetwork[]> _subnets = Ranges(
        "--subnet",
        "Subnets, such as 10.5.0.0/24 (default: selected by the cluster). An IPv6 subnet implies --ipv6"
    );

    private readonly Option<IPNetwork[]> _ranges = Ranges("--ip-range", "Address ranges for tasks, at most one per subnet");

    private readonly Option<IPAddress[]> _gateways = Flag.Many(
        "--gateway",
        "Gateway addresses, at most one per subnet",
        "address",
        static text => text.Split(',').Select(SpecParser.ParseAddress)
    );

    private readonly Option<KeyValuePair<string, string>[]> _reserved = Flag.Many(
        "--aux-address",
        "Reserved addresses that are never assigned to tasks: NAME=ADDRESS",
        "address",
        static text => text.Split(',').Select(ParseReserved)
    );

    private readonly Option<bool> _ipv4 = new("--ipv4")
    {
        Description = "Enable IPv4. With --ipv4=false, tasks get only IPv6 addresses",
        DefaultValueFactory = static _ => true,
    };

    private readonly Option<bool> _ipv6 = new("--ipv6") { Description = "Enable IPv6" };

    private readonly Option<bool> _internal = new("--internal") { Description = "Restrict external access to the network" };

    private readonly Option<bool> _attachable = new("--attachable")
    {
        Description = "Enable manual container attachment, as with docker run --network",
    };

    private readonly Option<bool> _ingress = new("--ingress")
    {
        Description = "Recreate the routing mesh network after it has been removed",
    };

    // Accepted for Docker compatibility. Networks are always swarm-scoped.
    private readonly Option<string?> _scope = Flag.OneOf("--scope", "Network scope: swarm", "swarm");

    // This Docker flag applies to a single engine. It is recognized only to give a helpful error.
    private readonly Option<bool> _configOnly = new("--config-only") { Hidden = true };

    private readonly Option<string?> _configFrom = Flag.Text(
        "--config-from",
        "Per-node configuration created with 'docker network create --config-only' (bridge, ipvlan and macvlan only)",
        "network"
    );

    private readonly Option<string[]> _labels = Flag.Pairs("--label", "Network labels");

    /// <summary>Creates the flags.</summary>
    public NetworkCreateFlags()
    {
        _driver.Aliases.Add("-d");
        _options.Aliases.Add("--opt");
        _options.Aliases.Add("-o");
        _scope.Hidden = true;
    }

    /// <summary>Gets the argument and all flags.</summary>
    public IEnumerable<Symbol> All =>
        [
            _argument,
            _name,
            _driver,
            _options,
            _addressDriver,
            _addressOptions,
            _subnets,
            _ranges,
            _gateways,
            _reserved,
            _ipv4,
            _ipv6,
            _internal,
            _attachable,
            _ingress,
            _scope,
            _configOnly,
            _configFrom,
            _labels,
        ];

    /// <summary>Converts the flags to a spec.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <exception cref="SwarmException">
    /// The name is missing, an address is outside every subnet, or a flag doesn't apply to cluster networks.
    /// </exception>
    public NetworkSpec ToSpec(ParseResult result)
    {
        Cli.Require(
            !result.GetValue(_configOnly),
            "--config-only applies to a single Docker Engine: run 'docker network create --config-only' on each node, then use "
                + "--config-from here"
        );
        string? argument = result.GetValue(_argument);
        string? name = result.GetValue(_name);
        Cli.Require(argument is null || name is null, "use the argument or --name for the name, not both");
        name = argument ?? name;
        Cli.Require(name is { Length: > 0 }, "a name is required: pass it as an argument or with --name");
        var spec = new NetworkSpec
        {
            Annotations = new Annotations { Name = name },
            Ipv6Enabled = result.GetValue(_ipv6),
            Internal = result.GetValue(_internal),
            Attachable = result.GetValue(_attachable),
            Ingress = result.GetValue(_ingress),
        };
        if (result.GetValue(_configFrom) is { } settings)
        {
            spec.Network = settings;
        }

        SpecFlags.ReplacePairs(spec.Annotations.Labels, result.GetValue(_labels) ?? []);
        if (result.IsSet(_driver) || result.IsSet(_options))
        {
            spec.DriverConfig = new Driver { Name = result.GetValue(_driver) ?? SwarmDefaults.NetworkDriver };
            SpecFlags.ReplacePairs(spec.DriverConfig.Options, result.GetValue(_options) ?? []);
        }

        SetAddresses(spec, result);
        if (!result.GetValue(_ipv4))
        {
            RemoveIpv4(spec);
        }

        return spec;
    }

    private static Option<IPNetwork[]> Ranges(string name, string description) =>
        Flag.Many(name, description, "range", static text => text.Split(',').Select(SpecParser.ParseSubnet));

    private static KeyValuePair<string, string> ParseReserved(string text)
    {
        (string name, string address) = SpecParser.ParsePair(text);
        Cli.Require(name.Length > 0 && IPAddress.TryParse(address, out _), "use NAME=ADDRESS, such as router=10.5.0.2");
        return new(name, address);
    }

    private static IPAMConfig Find(IEnumerable<(IPNetwork Range, IPAMConfig Config)> subnets, IPAddress address, string flag) =>
        subnets.FirstOrDefault(s => s.Range.Contains(address)).Config
        ?? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"no --subnet contains {address}: each {flag} requires a --subnet");

    private void SetAddresses(NetworkSpec spec, ParseResult result)
    {
        (IPNetwork Range, IPAMConfig Config)[] subnets = [.. (result.GetValue(_subnets) ?? []).Select(static s => (s, ToConfig(s)))];
        foreach (IPAddress gateway in result.GetValue(_gateways) ?? [])
        {
            IPAMConfig config = Find(subnets, gateway, "--gateway");
            Cli.Require(config.Gateway.Length == 0, $"subnet {config.Subnet} has two gateways: {config.Gateway} and {gateway}");
            config.Gateway = gateway.ToString();
        }

        foreach (IPNetwork range in result.GetValue(_ranges) ?? [])
        {
            IPAMConfig config = Find(subnets, range.BaseAddress, "--ip-range");
            Cli.Require(config.Range.Length == 0, $"subnet {config.Subnet} has two ranges: {config.Range} and {range}");
            config.Range = range.ToString();
        }

        foreach ((string name, string address) in result.GetValue(_reserved) ?? [])
        {
            Find(subnets, IPAddress.Parse(address), "--aux-address").Reserved[name] = address;
        }

        string? driver = result.GetValue(_addressDriver);
        string[] options = result.GetValue(_addressOptions) ?? [];
        if (subnets.Length > 0 || driver is not null || options.Length > 0)
        {
            spec.Ipam = new IPAMOptions { Configs = { subnets.Select(static s => s.Config) } };
            if (driver is not null || options.Length > 0)
            {
                spec.Ipam.Driver = new Driver { Name = driver ?? SwarmDefaults.IpamDriver };
                SpecFlags.ReplacePairs(spec.Ipam.Driver.Options, options);
            }

            spec.Ipv6Enabled |= subnets.Any(static s => s.Range.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6);
        }
    }

    // An IPv6-only network has only IPv6 subnets and leaves Ipv6Enabled unset, since that flag requests dual-stack.
    private static void RemoveIpv4(NetworkSpec spec)
    {
        const string AnySubnet = "::/64";
        Cli.Require(!spec.Attachable, "attachable networks require IPv4: remove --attachable or --ipv4=false");
        spec.Ipam ??= new IPAMOptions();
        if (spec.Ipam.Configs.Count == 0)
        {
            spec.Ipam.Configs.Add(ToConfig(IPNetwork.Parse(AnySubnet)));
        }

        IPAMConfig? other = spec.Ipam.Configs.FirstOrDefault(static c => c.Family != IPAMConfig.Types.AddressFamily.Ipv6);
        Cli.Require(other is null, $"--ipv4=false conflicts with the IPv4 subnet {other?.Subnet}: remove one of them");
        spec.Ipv6Enabled = false;
    }

    private static IPAMConfig ToConfig(IPNetwork subnet) =>
        new()
        {
            Family =
                subnet.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6
                    ? IPAMConfig.Types.AddressFamily.Ipv6
                    : IPAMConfig.Types.AddressFamily.Ipv4,
            Subnet = subnet.ToString(),
        };
}
