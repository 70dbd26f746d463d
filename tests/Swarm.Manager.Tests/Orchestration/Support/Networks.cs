// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Creates networks, and services that use them.</summary>
internal static class Networks
{
    /// <summary>Creates a network and returns its ID.</summary>
    public static string CreateNetwork(this World world, string name, Action<NetworkSpec>? change = null)
    {
        Network network = New(name, change);
        world.Do(tx => tx.Create(network));
        return network.Id;
    }

    /// <summary>Creates a network with a range of the given size, for example <c>/28</c>.</summary>
    public static string CreateSmallNetwork(this World world, string name, int prefixLength) =>
        world.CreateNetwork(name, s => s.Ipam = Range($"0.0.0.0/{prefixLength}"));

    public static Network New(string name, Action<NetworkSpec>? change = null)
    {
        var spec = new NetworkSpec { Annotations = new Annotations { Name = name } };
        change?.Invoke(spec);
        return new Network { Id = "net-" + name, Spec = spec };
    }

    public static IPAMOptions Range(params string[] subnets) =>
        new() { Configs = { subnets.Select(static s => new IPAMConfig { Subnet = s }) } };

    public static void Join(this ServiceSpec spec, params string[] networks) =>
        spec.Task.Networks.AddRange(networks.Select(static n => new NetworkAttachmentConfig { Target = n }));

    public static void Publish(this ServiceSpec spec, uint target, uint published = 0, PublishMode mode = PublishMode.Ingress)
    {
        spec.Endpoint ??= new EndpointSpec();
        spec.Endpoint.Ports.Add(
            new PortConfig
            {
                TargetPort = target,
                PublishedPort = published,
                PublishMode = mode,
            }
        );
    }

    public static Network GetNetwork(this World world, string id) => world.View.Get<Network>(id)!;

    /// <summary>Gets a task's addresses on a network, for example <c>10.0.1.5/24</c>.</summary>
    public static IReadOnlyList<string> AddressesIn(this ClusterTask task, string networkId) =>
        task.Networks.SingleOrDefault(a => a.Network.Id == networkId)?.Addresses ?? [];

    /// <summary>Gets a node's addresses on a network.</summary>
    public static IReadOnlyList<string> AddressesIn(this Node node, string networkId) =>
        node.Attachments.SingleOrDefault(a => a.Network.Id == networkId)?.Addresses ?? [];
}
