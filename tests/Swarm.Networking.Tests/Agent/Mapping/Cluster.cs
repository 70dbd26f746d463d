// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Mapping;

/// <summary>The items of a three-node cluster (n1 is the node under test) with the <c>back</c> network and the ingress network.</summary>
internal static class Cluster
{
    public const string Back = "netback";
    public const string Ingress = "netingress";

    public static NodeSettings Settings { get; } = new("n1", "test", IPAddress.Parse("192.168.60.1"), IPNetwork.Parse("169.254.192.0/20"));

    public static NetworkChange Network(
        string id,
        string name,
        uint number,
        string subnet,
        string balancer,
        Action<NetworkSpec>? change = null,
        params (string Name, string Value)[] options
    )
    {
        var spec = new NetworkSpec
        {
            Annotations = new Annotations { Name = name },
            DriverConfig = new Driver { Name = "overlay" },
        };
        foreach ((string option, string value) in options)
        {
            spec.DriverConfig.Options[option] = value;
        }

        change?.Invoke(spec);
        var network = new Network
        {
            Id = id,
            Spec = spec,
            DriverState = new Driver { Name = "overlay", Options = { ["com.docker.network.driver.overlay.vxlanid_list"] = $"{number}" } },
            Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = subnet } } },
        };
        var item = new NodeNetwork { Network = network };
        if (balancer.Length > 0)
        {
            item.BalancerAddresses.Add(balancer);
        }

        return new NetworkChange { Network = item };
    }

    /// <summary>The back network: 10.0.1.0/24.</summary>
    public static NetworkChange BackNetwork(params (string Name, string Value)[] options) =>
        Network(Back, "back", 4097, "10.0.1.0/24", "10.0.1.201/24", null, options);

    /// <summary>The ingress network: 10.0.0.0/24.</summary>
    public static NetworkChange IngressNetwork() =>
        Network(Ingress, "ingress", 4096, "10.0.0.0/24", "10.0.0.201/24", static s => s.Ingress = true);

    public static NetworkChange NodeItem(int number, string? address = null) =>
        new()
        {
            Host = new NetworkHost
            {
                Id = $"n{number}",
                Address = address ?? $"192.168.60.{number}",
                Balancers = { At(Back, $"10.0.1.{200 + number}/24"), At(Ingress, $"10.0.0.{200 + number}/24") },
            },
        };

    /// <summary>A task of the web service, with the address 10.0.1.(10 + number).</summary>
    public static NetworkChange Web(int number, int node, TaskState state = TaskState.Ready, Action<NetworkTask>? change = null)
    {
        var task = new NetworkTask
        {
            Id = $"task{number}",
            Name = $"web.{number}.task{number}",
            ServiceId = "svcweb",
            NodeId = $"n{node}",
            State = state,
            Networks = { At(Ingress, $"10.0.0.{10 + number}/24"), At(Back, $"10.0.1.{10 + number}/24") },
        };
        change?.Invoke(task);
        return new NetworkChange { Task = task };
    }

    /// <summary>The web service: 10.0.1.2, port 30000.</summary>
    public static NetworkChange WebService(Action<NetworkService>? change = null)
    {
        var service = new NetworkService
        {
            Id = "svcweb",
            Name = "web",
            VirtualAddresses = { At(Ingress, "10.0.0.2/24"), At(Back, "10.0.1.2/24") },
            Ports =
            {
                new PublishedServicePort
                {
                    Port = new PortConfig { PublishedPort = 30000, TargetPort = 8080 },
                },
            },
        };
        change?.Invoke(service);
        return new NetworkChange { Service = service };
    }

    public static NetworkAddresses At(string network, params string[] addresses) =>
        new() { NetworkId = network, Addresses = { addresses } };

    /// <summary>A task object as an executor receives it.</summary>
    public static ClusterTask TaskObject(int number, params NetworkChange[] networks)
    {
        var task = new ClusterTask { Id = $"task{number}", ServiceId = "svcweb" };
        task.Networks.AddRange(
            networks.Select(n => new NetworkAttachment
            {
                Network = n.Network.Network,
                Addresses = { $"10.0.{(n.Network.Network.Id == Ingress ? 0 : 1)}.{10 + number}/24" },
            })
        );
        return task;
    }

    /// <summary>Creates the full network content from items.</summary>
    public static NetworkContent Content(params IEnumerable<NetworkChange> changes)
    {
        var content = new NetworkContent();
        content.Update(Message(1, changes));
        return content;
    }

    public static NetworkChanges Message(ulong number, params IEnumerable<NetworkChange> changes)
    {
        var message = new NetworkChanges { Number = number, IsComplete = true };
        message.Changes.AddRange(changes);

        // Real messages are new objects, even if their content is the same.
        return NetworkChanges.Parser.ParseFrom(message.ToByteArray());
    }
}
