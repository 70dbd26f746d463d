// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Mode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.ServiceDiscovery.Tests.Support;

/// <summary>Creates cluster objects.</summary>
internal static class Make
{
    public static Node Node(
        string id,
        string address,
        NodeStatus.Types.State state = NodeStatus.Types.State.Ready,
        bool hasOverlays = false
    )
    {
        var node = new Node
        {
            Id = id,
            Spec = new NodeSpec { Membership = NodeSpec.Types.Membership.Accepted },
            Status = new NodeStatus { State = state, Addr = address },
            Description = new NodeDescription { Hostname = id, Engine = new EngineDescription() },
        };
        if (hasOverlays)
        {
            node.Description.Engine.Plugins.Add(new PluginDescription { Type = "Network", Name = "overlay" });
        }

        return node;
    }

    public static Service Service(string id, string name, params PortConfig[] ports) =>
        new()
        {
            Id = id,
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = name },
                Endpoint = new EndpointSpec { Ports = { ports } },
            },
            Endpoint = new Endpoint { Ports = { ports } },
        };

    public static ClusterTask Task(
        string id,
        string service,
        string node,
        TaskState state = TaskState.Running,
        TaskState desired = TaskState.Running,
        params PortConfig[] reported
    )
    {
        var task = new ClusterTask
        {
            Id = id,
            ServiceId = service,
            NodeId = node,
            DesiredState = desired,
            Status = new ClusterTaskStatus { State = state },
        };
        if (reported.Length > 0)
        {
            task.Status.PortStatus = new PortStatus { Ports = { reported } };
        }

        return task;
    }

    public static PortConfig Port(uint target, uint published, Mode mode = Mode.Host, string name = "") =>
        new()
        {
            Name = name,
            TargetPort = target,
            PublishedPort = published,
            PublishMode = mode,
        };

    public static Network Network(string id, string name) =>
        new()
        {
            Id = id,
            Spec = new NetworkSpec { Annotations = new Annotations { Name = name } },
        };
}
