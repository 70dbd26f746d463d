// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>Creates stored objects. Nodes have the IDs n1, n2 and so on, and are named node-1, node-2 and so on.</summary>
internal static class Samples
{
    public const ulong StoredVersion = 7;

    public static DateTimeOffset Now { get; } = new(2026, 12, 20, 10, 0, 0, TimeSpan.Zero);

    public static Node Node(int number, bool isManager = false, Availability availability = Availability.Active)
    {
        NodeRole role = isManager ? NodeRole.Manager : NodeRole.Worker;
        return new Node
        {
            Id = $"n{number}",
            Meta = Meta(0),
            Role = role,
            Spec = new NodeSpec
            {
                Availability = availability,
                DesiredRole = role,
                Membership = NodeSpec.Types.Membership.Accepted,
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = $"10.0.0.{number}" },
            Description = new NodeDescription { Hostname = $"node-{number}" },
        };
    }

    /// <summary>Creates a container service.</summary>
    /// <param name="name">The name, which is also the ID.</param>
    /// <param name="replicas">The replica count, or null for a global service.</param>
    public static Service Service(string name, ulong? replicas)
    {
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Container = new ContainerSpec { Image = "nginx:1" } },
        };
        if (replicas is { } count)
        {
            spec.Replicated = new ReplicatedService { Replicas = count };
        }
        else
        {
            spec.Global = new GlobalService();
        }

        return new Service
        {
            Id = name,
            Meta = Meta(0),
            Spec = spec,
            SpecVersion = new ObjectVersion { Index = 3 },
        };
    }

    /// <summary>Creates a task.</summary>
    /// <param name="slot">The slot, or 0 for a global service.</param>
    /// <param name="node">The node number, or 0 for none.</param>
    /// <param name="state">The observed state.</param>
    /// <param name="age">Orders the tasks in a slot. Higher is newer.</param>
    /// <param name="error">The error in the status.</param>
    public static ClusterTask Task(
        Service service,
        ulong slot,
        int node = 1,
        TaskState state = TaskState.Running,
        TaskState desired = TaskState.Running,
        int age = 0,
        string error = ""
    ) =>
        new()
        {
            Id = $"{service.Id}-{slot}-{node}-{age}",
            Meta = Meta(age),
            ServiceId = service.Id,
            Slot = slot,
            NodeId = node > 0 ? $"n{node}" : "",
            Spec = service.Spec.Task,
            SpecVersion = service.SpecVersion,
            ServiceAnnotations = service.Spec.Annotations,
            DesiredState = desired,
            Status = new ClusterTaskStatus
            {
                State = state,
                Err = error,
                Timestamp = Timestamp.FromDateTimeOffset(Now),
            },
        };

    private static Meta Meta(int age) =>
        new()
        {
            Version = new ObjectVersion { Index = StoredVersion },
            CreatedAt = Timestamp.FromDateTimeOffset(Now.AddSeconds(age)),
        };
}
