// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>A leader takes over a swarm of Docker Engines.</summary>
public sealed class TakeoverTests
{
    [Fact]
    public async Task Leader_OfADockerSwarm_ChangesNothing()
    {
        StoreView before = DockerSwarm.Create();
        AllocationRules.Check(before, "test data");

        await using var leader = new Leader(before, DockerSwarm.Now);

        Assert.Empty(leader.State.ChangesSince(before, Enum.GetValues<ObjectKind>()));
        Assert.Equal(0, leader.Errors);
    }

    [Fact]
    public async Task NewObjects_InADockerSwarm_ContinueAfterTheOldOnes()
    {
        await using var leader = new Leader(DockerSwarm.Create(), DockerSwarm.Now);

        leader.Do(static tx =>
        {
            ServiceSpec spec = TestSpecs.Replicated("new", 1, static s =>
            {
                s.Join("back-id");
                s.Publish(80);
            });
            tx.Create(
                new Network
                {
                    Id = "new-net",
                    Spec = new NetworkSpec { Annotations = new Annotations { Name = "new-net" } },
                }
            );
            tx.Create(
                new Service
                {
                    Id = "new-id",
                    Spec = spec,
                    SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                }
            );
        });

        AllocationRules.Check(leader.State, "after the first command");
        Network network = leader.State.Get<Network>("new-net")!;
        Assert.Equal(("10.0.2.0/24", 4098u), (network.Ipam.Configs[0].Subnet, network.GetVxlanId()));
        Service service = leader.State.Get<Service>("new-id")!;
        Assert.Equal(30_001u, service.Endpoint.Ports[0].PublishedPort);
        Assert.Equal(["10.0.0.7/24", "10.0.1.8/24"], service.Endpoint.VirtualIps.Select(static ip => ip.Addr));
        ClusterTask task = Assert.Single(leader.State.TasksByService("new-id"));
        Assert.Equal(["10.0.0.8/24", "10.0.1.9/24"], task.Networks.SelectMany(static a => a.Addresses));
    }

    [Fact]
    public async Task TwoObjects_WithTheSameAddress_KeepTheOneThatMayRun()
    {
        StoreView state = DockerSwarm.Create();
        ClusterTask running = state.Get<ClusterTask>("web-task-1")!;
        ClusterTask pending = running
            .WithId("copy")
            .WithSlot(3)
            .WithNodeId("")
            .WithStatus(new ClusterTaskStatus { State = TaskState.Pending, Timestamp = running.Status.Timestamp });
        Service service = state.Get<Service>("web-id")!;
        service = service.WithSpec(service.Spec.WithReplicas(3));
        Service copy = service
            .WithId("zz-copy")
            .WithSpec(TestSpecs.Replicated("copy", 0, static s => s.Join("back-id")))
            .WithEndpoint(new Endpoint { VirtualIps = { service.Endpoint.VirtualIps[1] } });
        Node free = state.Get<Node>("node-1")!.WithId("node-3").WithAttachments([]); // The other nodes already use the host port.
        IStoreObject[] objects =
        [
            .. state.All<Cluster>(),
            .. state.All<Network>(),
            .. state.All<Node>(),
            free,
            service,
            copy,
            state.Get<Service>("agent-id")!,
            pending,
            .. state.All<ClusterTask>(),
        ];

        await using var leader = new Leader(StoreView.FromObjects(DockerSwarm.Index, objects), DockerSwarm.Now);

        AllocationRules.Check(leader.State, "end");
        Assert.Equal(running.Networks.AsEnumerable(), leader.State.Get<ClusterTask>("web-task-1")!.Networks);
        Assert.Equal(service.Endpoint, leader.State.Get<Service>("web-id")!.Endpoint);
        ClusterTask moved = leader.State.Get<ClusterTask>("copy")!;
        Assert.Equal((TaskState.Assigned, "node-3", ""), (moved.ObservedState(), moved.NodeId, moved.Status.Err));
        Assert.True(leader.Errors > 0);
    }
}
