// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;
using VirtualIP = Swarm.Api.Objects.Endpoint.Types.VirtualIP;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>The state of a small swarm, with every field set as Docker Engine managers store it.</summary>
internal static class DockerSwarm
{
    public const ulong Index = 500;

    public static readonly DateTimeOffset Now = new(2026, 1, 2, 0, 0, 0, TimeSpan.Zero);

    private static readonly Meta Meta = new()
    {
        Version = new ObjectVersion { Index = 400 },
        CreatedAt = Timestamp.FromDateTimeOffset(Now.AddDays(-1)),
        UpdatedAt = Timestamp.FromDateTimeOffset(Now.AddHours(-1)),
    };

    private static readonly Network Ingress = Overlay("ingress-id", "ingress", "10.0.0.0/24", "10.0.0.1", "4096", static s =>
    {
        s.Ingress = true;
        s.DriverConfig = new Driver();
        s.Ipam = new IPAMOptions { Driver = new Driver() };
    });

    private static readonly Network Back = Overlay("back-id", "back", "10.0.1.0/24", "10.0.1.1", "4097", static s =>
    {
        s.DriverConfig = new Driver { Name = "overlay" };
        s.Attachable = true;
    });

    private static readonly Network Host = Local("host");

    public static StoreView Create()
    {
        Service web = Web();
        return StoreView.FromObjects(
            Index,
            [
                new Cluster
                {
                    Id = "cluster-id",
                    Meta = Meta,
                    Spec = new ClusterSpec { Annotations = new Annotations { Name = "default" } },
                    SubnetSize = 24,
                },
                Ingress,
                Back,
                Host,
                Local("bridge"),
                web,
                AgentService(),
                CreateNode("node-1", "10.0.0.2/24", "10.0.1.4/24"),
                CreateNode("node-2", "10.0.0.4/24", "10.0.1.6/24"),
                CreateTask("web-task-1", web, 1, "node-1", "10.0.0.5/24", "10.0.1.3/24"),
                CreateTask("web-task-2", web, 2, "node-2", "10.0.0.6/24", "10.0.1.5/24"),
                AgentTask("agent-task-1", "node-1"),
                AgentTask("agent-task-2", "node-2"),
                Attachment(),
            ]
        );
    }

    private static Network Overlay(string id, string name, string subnet, string gateway, string vxlanId, Action<NetworkSpec> change)
    {
        var spec = new NetworkSpec { Annotations = new Annotations { Name = name } };
        change(spec);
        return new Network
        {
            Id = id,
            Meta = Meta,
            Spec = spec,
            DriverState = new Driver { Name = "overlay", Options = { [NetworkObjects.VxlanIdsOption] = vxlanId } },
            Ipam = new IPAMOptions
            {
                Driver = new Driver { Name = "default" },
                Configs =
                {
                    new IPAMConfig
                    {
                        Family = IPAMConfig.Types.AddressFamily.Ipv4,
                        Subnet = subnet,
                        Gateway = gateway,
                    },
                },
            },
        };
    }

    private static Network Local(string name) =>
        new()
        {
            Id = name + "-id",
            Meta = Meta,
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = name, Labels = { ["com.docker.swarm.predefined"] = "true" } },
                DriverConfig = new Driver { Name = name },
            },
            DriverState = new Driver { Name = name },
            Ipam = new IPAMOptions { Driver = new Driver() },
        };

    // Docker stores automatically assigned ports last.
    private static Service Web()
    {
        var automatic = new PortConfig { TargetPort = 81 };
        var requested = new PortConfig { TargetPort = 80, PublishedPort = 8080 };
        var host = new PortConfig
        {
            TargetPort = 82,
            PublishedPort = 9090,
            PublishMode = PublishMode.Host,
        };
        var endpoint = new EndpointSpec { Ports = { automatic, requested, host } };
        return new Service
        {
            Id = "web-id",
            Meta = Meta,
            SpecVersion = new ObjectVersion { Index = 300 },
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = "web" },
                Task = new TaskSpec
                {
                    Container = new ContainerSpec { Image = "nginx" },
                    Networks =
                    {
                        new NetworkAttachmentConfig { Target = "back-id", Aliases = { "www" } },
                    },
                },
                Replicated = new ReplicatedService { Replicas = 2 },
                Endpoint = endpoint,
            },
            Endpoint = new Endpoint
            {
                Spec = endpoint,
                Ports = { requested, host, automatic.WithPublishedPort(30_000) },
                VirtualIps =
                {
                    new VirtualIP { NetworkId = "ingress-id", Addr = "10.0.0.3/24" },
                    new VirtualIP { NetworkId = "back-id", Addr = "10.0.1.2/24" },
                },
            },
        };
    }

    // A service on the host network.
    private static Service AgentService() =>
        new()
        {
            Id = "agent-id",
            Meta = Meta,
            SpecVersion = new ObjectVersion { Index = 310 },
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = "agent" },
                Task = new TaskSpec
                {
                    Container = new ContainerSpec { Image = "agent" },
                    Networks = { new NetworkAttachmentConfig { Target = "host-id" } },
                },
                Global = new GlobalService(),
                Endpoint = new EndpointSpec(),
            },
            Endpoint = new Endpoint { Spec = new EndpointSpec(), VirtualIps = { new VirtualIP { NetworkId = "host-id" } } },
        };

    private static Node CreateNode(string id, string ingress, string back) =>
        new()
        {
            Id = id,
            Meta = Meta,
            Spec = new NodeSpec { Membership = NodeSpec.Types.Membership.Accepted },
            Description = new NodeDescription
            {
                Hostname = id,
                Resources = new Resources { NanoCpus = 4_000_000_000, MemoryBytes = 8L << 30 },
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = "192.168.0.1" },
            Attachments =
            {
                new NetworkAttachment { Network = Ingress, Addresses = { ingress } },
                new NetworkAttachment { Network = Back, Addresses = { back } },
            },
        };

    private static ClusterTask CreateTask(string id, Service service, ulong slot, string node, string ingress, string back) =>
        Running(
            id,
            service,
            node,
            slot,
            new NetworkAttachment { Network = Ingress, Addresses = { ingress } },
            new NetworkAttachment
            {
                Network = Back,
                Addresses = { back },
                Aliases = { "www" },
            }
        );

    private static ClusterTask AgentTask(string id, string node) =>
        Running(id, AgentService(), node, 0, new NetworkAttachment { Network = Host });

    private static ClusterTask Running(string id, Service service, string node, ulong slot, params NetworkAttachment[] networks) =>
        new()
        {
            Id = id,
            Meta = Meta,
            ServiceId = service.Id,
            ServiceAnnotations = service.Spec.Annotations,
            Spec = service.Spec.Task,
            SpecVersion = service.SpecVersion,
            Slot = slot,
            NodeId = node,
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus
            {
                State = TaskState.Running,
                Message = "started",
                Timestamp = Meta.UpdatedAt,
            },
            Endpoint = service.Endpoint,
            Networks = { networks },
        };

    // A container that a user attached with docker run --network back.
    private static ClusterTask Attachment() =>
        new()
        {
            Id = "attachment-id",
            Meta = Meta,
            NodeId = "node-2",
            Spec = new TaskSpec
            {
                Attachment = new NetworkAttachmentSpec { ContainerId = "0123" },
                Networks = { new NetworkAttachmentConfig { Target = "back-id" } },
            },
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = TaskState.Running, Timestamp = Meta.UpdatedAt },
            Networks =
            {
                new NetworkAttachment { Network = Back, Addresses = { "10.0.1.7/24" } },
            },
        };
}
