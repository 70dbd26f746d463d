// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Networks;

/// <summary>Converts networks to and from the format used by the <c>/networks</c> routes.</summary>
internal static class NetworkResourceMapping
{
    /// <summary>The scope of cluster networks.</summary>
    public const string Scope = "swarm";

    /// <summary>Converts a network.</summary>
    public static DockerNetworkResource ToDocker(Network network) =>
        new()
        {
            Name = network.Spec?.Annotations?.Name ?? "",
            Id = network.Id,
            Created = GoTime.FormatStored(network.Meta?.CreatedAt),
            Scope = Scope,
            Driver = network.DriverState?.Name ?? "",
            EnableIpv4 = true,
            EnableIpv6 = network.Spec?.Ipv6Enabled ?? false,
            Ipam = new DockerAddressManagement
            {
                Driver = network.Ipam?.Driver?.Name ?? "",
                Options = GetAddressOptions(network),
                Config = network.Ipam is { } ipam ? [.. ipam.Configs.Select(ToDocker)] : null,
            },
            Internal = network.Spec?.Internal ?? false,
            Attachable = network.Spec?.Attachable ?? false,
            Ingress = network.IsIngress(),
            ConfigFrom = new DockerNetworkSource { Network = network.Spec?.Network ?? "" },
            Options = ObjectMapping.ToMap(network.DriverState?.Options),
            Labels = ObjectMapping.ToMap(network.Spec?.Annotations?.Labels),
        };

    public static NetworkSpec ToSpec(DockerNetworkRequest request)
    {
        var spec = new NetworkSpec
        {
            Annotations = ObjectMapping.ToAnnotations(request.Name, request.Labels),
            DriverConfig = new Driver { Name = request.Driver, Options = { request.Options ?? [] } },
            Ipv6Enabled = request.EnableIpv6 ?? false,
            Internal = request.Internal,
            Attachable = request.Attachable,
            Ingress = request.Ingress,
        };
        if (request.Ipam is { } ipam)
        {
            spec.Ipam = new IPAMOptions
            {
                Driver = new Driver
                {
                    Name = ipam.Driver.Length > 0 ? ipam.Driver : SwarmDefaults.IpamDriver,
                    Options = { ipam.Options ?? [] },
                },
                Configs = { (ipam.Config ?? []).Select(ToConfig) },
            };
        }

        if (request.ConfigFrom is { } source)
        {
            spec.Network = source.Network;
        }

        return spec;
    }

    // Docker's managers add this option to any that the user supplied.
    private static Dictionary<string, string>? GetAddressOptions(Network network)
    {
        Dictionary<string, string>? options = ObjectMapping.ToMap(network.Ipam?.Driver?.Options);
        options?.TryAdd("com.docker.network.ipam.serial", "true");
        return options;
    }

    private static DockerAddressRange ToDocker(IPAMConfig config) =>
        new()
        {
            Subnet = ToPlain(config.Subnet),
            IpRange = ToPlain(config.Range),
            Gateway = ToPlain(config.Gateway),
            AuxiliaryAddresses = ObjectMapping.ToMap(config.Reserved)?.ToDictionary(static a => a.Key, static a => ToPlain(a.Value)),
        };

    // The managers accept forms such as 10.1/16, for which Docker CLI 29 would list no network.
    private static string ToPlain(string addressOrSubnet)
    {
        string text = addressOrSubnet.Split('/')[0];
        return !AddressText.IsPlain(text) && IPAddress.TryParse(text, out IPAddress? address)
            ? address + addressOrSubnet[text.Length..]
            : addressOrSubnet;
    }

    private static IPAMConfig ToConfig(DockerAddressRange range) =>
        new()
        {
            Subnet = range.Subnet,
            Range = range.IpRange,
            Gateway = range.Gateway,
            Reserved = { range.AuxiliaryAddresses ?? [] },
        };
}
