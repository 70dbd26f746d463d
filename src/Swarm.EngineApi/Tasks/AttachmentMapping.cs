// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tasks;

/// <summary>Converts the networks that tasks are connected to.</summary>
internal static class AttachmentMapping
{
    /// <summary>Converts the connection of a task to a network.</summary>
    public static DockerNetworkAttachment ToDocker(NetworkAttachment stored) => new()
    {
        Network = ToDocker(stored.Network ?? new Network()),
        Addresses = [.. stored.Addresses],
    };

    private static DockerAttachedNetwork ToDocker(Network network) => new()
    {
        Id = network.Id,
        Version = ObjectMapping.ToVersion(network.Meta),
        CreatedAt = GoTime.FormatStored(network.Meta?.CreatedAt),
        UpdatedAt = GoTime.FormatStored(network.Meta?.UpdatedAt),
        Spec = ToDocker(network.Spec ?? new NetworkSpec(), network.IsIngress()),
        DriverState = ObjectMapping.ToDriver(network.DriverState) ?? new DockerDriver(),
        IpamOptions = ToDocker(network.Ipam),
    };

    private static DockerAttachedNetworkSpec ToDocker(NetworkSpec spec, bool isIngress) => new()
    {
        Name = spec.Annotations?.Name ?? "",
        Labels = Items.Copy(spec.Annotations?.Labels),
        DriverConfiguration = ObjectMapping.ToDriver(spec.DriverConfig),
        Ipv6Enabled = spec.Ipv6Enabled,
        Internal = spec.Internal,
        Attachable = spec.Attachable,
        Ingress = isIngress,
        IpamOptions = ToDocker(spec.Ipam),
        ConfigFrom = spec.Network.Length > 0 ? new DockerNetworkSource { Network = spec.Network } : null,
        Scope = NetworkResourceMapping.Scope,
    };

    private static DockerAttachedIpam? ToDocker(IPAMOptions? stored) => stored is null ? null : new DockerAttachedIpam
    {
        Driver = ObjectMapping.ToDriver(stored.Driver) ?? new DockerDriver(),
        Configs = [.. stored.Configs.Select(static c =>
            new DockerAttachedSubnet { Subnet = c.Subnet, Range = c.Range, Gateway = c.Gateway })],
    };
}
