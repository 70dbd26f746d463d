// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Scheduler;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>Tests network and address allocation for tasks and nodes, including address exhaustion.</summary>
public sealed class TaskAllocationTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Task_WithNetworksAndPorts_HasAllThatItsAgentNeeds()
    {
        _world.AddNodes(1);
        string back = _world.CreateNetwork("back"),
            host = _world.View.GetByName<Network>("host")!.Id;
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s =>
            {
                s.Publish(80);
                s.Task.Networks.Add(new NetworkAttachmentConfig { Target = host });
                s.Task.Networks.Add(
                    new NetworkAttachmentConfig
                    {
                        Target = back,
                        Aliases = { "www" },
                        DriverAttachmentOpts = { ["a"] = "b" },
                    }
                );
            }));

        ClusterTask task = Assert.Single(_world.Tasks(web));
        Network ingress = NetworkUsers.FindIngress(_world.View)!;
        Assert.Equal(
            [
                new NetworkAttachment { Network = ingress, Addresses = { "10.0.0.4/24" } },
                new NetworkAttachment { Network = _world.GetNetwork(host) },
                new NetworkAttachment
                {
                    Network = _world.GetNetwork(back),
                    Addresses = { "10.0.1.3/24" },
                    Aliases = { "www" },
                    DriverAttachmentOpts = { ["a"] = "b" },
                },
            ],
            task.Networks.AsEnumerable()
        );
        Assert.Equal(_world.Service(web).Endpoint, task.Endpoint);
        Assert.Equal((TaskState.Assigned, ""), (task.ObservedState(), PendingReason.Of(task)));
    }

    [Fact]
    public void Nodes_OfTheTasksOfANetwork_HaveBalancersUntilTheLastTaskEnds()
    {
        _world.AddNodes(3);
        string back = _world.CreateNetwork("back");
        string web = _world.CreateService(TestSpecs.Replicated("web", 2, s => s.Join(back)));
        _world.Advance(1);
        string[] nodes = [.. _world.Running(web).Select(static t => t.NodeId)];
        Assert.Equal(nodes.Order(), _world.View.All<Node>().Where(n => n.AddressesIn(back).Count == 1).Select(static n => n.Id).Order());
        Assert.Equal(_world.GetNetwork(back), _world.View.Get<Node>(nodes[0])!.Attachments[0].Network);

        _world.Stops = static _ => false;
        _world.Scale(web, 1);
        _world.Advance(5);
        Assert.Equal(2, _world.View.All<Node>().Count(n => n.AddressesIn(back).Count == 1));
        _world.Stops = static _ => true;
        _world.Advance(5);

        Assert.Equal(
            [Assert.Single(_world.Running(web)).NodeId],
            _world.View.All<Node>().Where(n => n.AddressesIn(back).Count == 1).Select(static n => n.Id)
        );
    }

    [Fact]
    public void Nodes_WithoutPublishedPorts_HaveNoIngressAddress()
    {
        _world.AddNodes(2);
        _world.AddNode("off", static n => n.Status.State = NodeStatus.Types.State.Unknown);
        string ingress = NetworkUsers.FindIngress(_world.View)!.Id;
        Assert.All(_world.View.All<Node>(), static n => Assert.Empty(n.Attachments));

        string web = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Publish(80)));
        Assert.Equal(["n1", "n2"], _world.View.All<Node>().Where(n => n.AddressesIn(ingress).Count == 1).Select(static n => n.Id).Order());

        _world.BringBack("off");
        _world.AddNode("late");
        Assert.All(_world.View.All<Node>(), n => Assert.Single(n.AddressesIn(ingress)));

        // Nodes keep the address, so the next published port works immediately.
        _world.RemoveService(web);
        _world.TakeDown("n1");
        _world.Advance(1);
        Assert.All(_world.View.All<Node>(), n => Assert.Single(n.AddressesIn(ingress)));
    }

    [Fact]
    public void ReservedNode_HasAnIngressAddress_OnlyForItsOwnTasks()
    {
        _world.AddNodes(2);
        _world.CreateService(TestSpecs.Replicated("web", 0, static s => s.Publish(80)));
        Assert.Single(_world.View.Get<Node>("n2")!.Attachments);

        _world.SetLabel("n2", ReservedNodes.Label, "ci");
        Assert.Empty(_world.View.Get<Node>("n2")!.Attachments);

        ServiceSpec preview = TestSpecs.Replicated("preview", 1, static s => s.Publish(81));
        _world.CreateService(new ServiceBuilder(preview).OnReservedNodes("ci").Build());
        Assert.Single(_world.View.Get<Node>("n2")!.Attachments);
    }

    /// <summary>Docker Engines only set up the ingress network reliably before they start gossiping.</summary>
    [Fact]
    public void DockerEngine_HasAnIngressAddress_BeforeTheFirstPublishedPort()
    {
        _world.AddNodes(1);
        _world.AddNode("engine", static n => n.Description.Engine = new EngineDescription
            {
                Plugins =
                {
                    new PluginDescription { Type = "Network", Name = "overlay" },
                },
            });
        string ingress = NetworkUsers.FindIngress(_world.View)!.Id;
        Assert.Equal(["engine"], _world.View.All<Node>().Where(n => n.AddressesIn(ingress).Count == 1).Select(static n => n.Id));

        _world.Do(static tx => tx.Remove<Network>(NetworkUsers.FindIngress(tx)!.Id));
        string next = _world.CreateNetwork("mesh", static s => s.Ingress = true);
        Assert.Equal(["engine"], _world.View.All<Node>().Where(n => n.AddressesIn(next).Count == 1).Select(static n => n.Id));
    }

    [Fact]
    public void Node_ThatCannotConnectTasks_HasNoIngressAddress()
    {
        static NodeDescription With(string type, string name) =>
            new()
            {
                Engine = new EngineDescription
                {
                    Plugins =
                    {
                        new PluginDescription { Type = type, Name = name },
                    },
                },
            };
        _world.AddNodes(1);
        _world.AddNode("plain", static n => n.Description = With("Runtime", "docker"));

        _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Publish(80)));
        Assert.Equal("n1", Assert.Single(_world.View.All<Node>(), static n => n.Attachments.Count > 0).Id);

        _world.ChangeNode("plain", static n => n.WithDescription(With("Network", "overlay")));
        Assert.All(_world.View.All<Node>(), static n => Assert.Single(n.Attachments));
    }

    [Fact]
    public void IngressNetwork_CreatedAfterTheFirstPublishedPort_ReachesAllNodes()
    {
        _world.AddNodes(3);
        _world.Do(static tx => tx.Remove<Network>(NetworkUsers.FindIngress(tx)!.Id));
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Publish(80)));
        Assert.Equal(TaskState.New, Assert.Single(_world.Tasks(web)).ObservedState());

        string ingress = _world.CreateNetwork("mesh", static s => s.Ingress = true);

        Assert.Equal(TaskState.Assigned, Assert.Single(_world.Tasks(web)).ObservedState());
        Assert.All(_world.View.All<Node>(), n => Assert.Single(n.AddressesIn(ingress)));
    }

    [Fact]
    public void Node_ClusterWithAnotherTunnelPort_GetsItWithItsFirstNetwork()
    {
        _world.Do(static tx => tx.Update(tx.Get<Cluster>(World.Cluster)!.WithVXLANUDPPort(7777)));
        _world.AddNodes(2);
        string back = _world.CreateNetwork("back");

        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(back)));

        string used = Assert.Single(_world.Tasks(web)).NodeId;
        Assert.All(_world.View.All<Node>(), n => Assert.Equal(n.Id == used ? 7777u : 0u, n.VXLANUDPPort));
    }

    [Fact]
    public void Network_WithoutFreeAddresses_IsTheReasonUntilATaskEnds()
    {
        // 16 addresses, less the first, the last, the gateway, the service and the load balancer, leaves 11.
        _world.AddNodes(1);
        string small = _world.CreateSmallNetwork("small", 28);
        string web = _world.CreateService(TestSpecs.Replicated("web", 13, s => s.Join(small)));
        _world.Advance(1);
        Assert.Equal(11, _world.Running(web).Count);
        ClusterTask[] waiting = [.. _world.MustRun(web).Where(static t => t.ObservedState() == TaskState.New)];
        Assert.All(waiting, static t =>
        {
            Assert.StartsWith("waiting for networks: network small has no free addresses", t.Status.Err, StringComparison.Ordinal);
            Assert.Equal($"waiting for networks: {t.Status.Message}", t.Status.Err);
            Assert.Equal("net-small", PendingReason.GetSubject(t));
            Assert.Equal(PendingReason.Networks, PendingReason.Of(t));
        });
        SubnetUsage usage = Assert.Single(NetworkUsage.Get(_world.View, small));
        Assert.Equal((13L, 13L), (usage.Used, usage.Total));
        Assert.Equal(1, _world.Writer.Counters.Errors); // The 80% usage warning.
        int writes = _world.Writes;
        _world.Advance(300);
        Assert.Equal(writes, _world.Writes);

        string other = _world.CreateService(TestSpecs.Replicated("other", 1, s => s.Join(small)));
        _world.Scale(web, 9);
        _world.Advance(1);

        Assert.Equal((9, 1), (_world.Running(web).Count, _world.Running(other).Count));
        AllocationRules.Check(_world.View, "end");
    }

    [Fact]
    public void Tasks_InASmallNetwork_LeaveAddressesForTheBalancersOfTheirNodes()
    {
        _world.AddNodes(5);
        string small = _world.CreateSmallNetwork("small", 28);

        string web = _world.CreateService(TestSpecs.Replicated("web", 20, s => s.Join(small)));
        _world.Advance(1);

        // 13 addresses: 1 for the service, 5 for load balancers.
        Assert.Equal(7, _world.Running(web).Count);
        Assert.All(_world.Running(web), t => Assert.Single(_world.View.Get<Node>(t.NodeId)!.AddressesIn(small)));
    }

    [Fact]
    public void Address_OfAnEndedTask_IsUsedAgainAfterAllOthers()
    {
        _world.AddNodes(1);
        string small = _world.CreateSmallNetwork("small", 28);
        _world.CreateService(TestSpecs.Global("keeper", s => s.Join(small))); // The node keeps its load balancer.
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(small)));
        var given = new List<string>();

        // 13 addresses, of which 2 services, 1 keeper and 1 load balancer take 4.
        for (int i = 0; i < 27; i++)
        {
            _world.Advance(6);
            ClusterTask task = Assert.Single(_world.Running(web));
            given.Add(task.AddressesIn(small)[0]);
            if (i % 4 == 3)
            {
                _world.StartNewTerm();
            }

            _world.Report(task.Id, TaskState.Failed);
        }

        Assert.Equal(9, given.Distinct().Count());
        Assert.All(Enumerable.Range(0, given.Count - 8), i => Assert.Equal(9, given.Skip(i).Take(9).Distinct().Count()));
    }

    [Fact]
    public void Address_OfATaskThatMayStillRun_StaysReserved()
    {
        // 8 addresses: room for 2 tasks besides the service and two load balancers.
        _world.AddNodes(2);
        _world.SetLabel("n1", "color", "red");
        _world.SetLabel("n2", "color", "red");
        string small = _world.CreateSmallNetwork("small", 29);
        string web = _world.CreateService(TestSpecs.Replicated("web", 2, s =>
            {
                s.Join(small);
                s.Constrain("node.labels.color==red");
            }));
        _world.Advance(1);
        ClusterTask rejected = _world.Running(web).Single(static t => t.NodeId == "n1");

        _world.SetLabel("n1", "color", "blue");
        _world.Advance(30);
        Assert.Equal(TaskState.Rejected, _world.Get(rejected.Id).ObservedState());
        Assert.Single(_world.Running(web));
        _world.StartNewTerm();
        _world.Advance(20);
        Assert.Single(_world.Running(web));

        _world.Advance(30);
        Assert.Equal(2, _world.Running(web).Count);
    }

    [Fact]
    public async Task Addresses_OfATaskThatWasRejectedWhileTheClockWasAhead_AreFreeAfterTheUsualTime()
    {
        _world.AddNodes(2);
        _world.SetLabel("n1", "color", "red");
        _world.SetLabel("n2", "color", "red");
        string small = _world.CreateSmallNetwork("small", 29);
        string web = _world.CreateService(TestSpecs.Replicated("web", 2, s =>
            {
                s.Join(small);
                s.Constrain("node.labels.color==red");
            }));
        _world.Advance(1);
        _world.SetLabel("n1", "color", "blue");
        _world.Advance(1);

        await using World corrected = World.Continue(_world.View, _world.Time.GetUtcNow().AddDays(-100));
        corrected.Advance(30);
        Assert.Single(corrected.Running(web));
        corrected.Advance(50);
        Assert.Equal(2, corrected.Running(web).Count);
    }

    [Fact]
    public void Addresses_OfATaskOnALostNode_StayReservedUntilTheTaskIsOrphaned()
    {
        _world.AddNodes(2);
        string back = _world.CreateNetwork("back");
        string web = _world.CreateService(TestSpecs.Replicated("web", 2, s => s.Join(back)));
        _world.Advance(1);
        _world.TakeDown("n1");
        _world.Advance(30);
        AllocationRules.Check(_world.View, "node lost");
        Assert.Single(_world.View.All<ClusterTask>(), static t => t.NodeId == "n1" && t.HoldsResources());

        _world.RemoveNode("n1");
        _world.Advance(30);
        Assert.Equal(2, _world.Running(web).Count);

        // The service, the load balancer on n2, and two tasks.
        Assert.Equal(4, Assert.Single(NetworkUsage.Get(_world.View, back)).Used);
    }

    [Fact]
    public void Attachment_OfAUser_GetsTheRequestedAddressOnItsNode()
    {
        _world.AddNodes(2);
        string back = _world.CreateNetwork("back", static s => s.Attachable = true);
        ClusterTask Attach(string id, params string[] addresses) => AttachContainer(id, "n2", back, addresses);

        ClusterTask first = Attach("first", "10.0.1.77");
        Assert.Equal((TaskState.Assigned, "n2"), (first.ObservedState(), first.NodeId));
        Assert.Equal(["10.0.1.77/24"], first.AddressesIn(back));
        Assert.Contains("is in use by task first", Attach("second", "10.0.1.77").Status.Message, StringComparison.Ordinal);
        Assert.Contains("is reserved", Attach("third", "10.0.1.1").Status.Message, StringComparison.Ordinal);
        Assert.Contains("is not in network back", Attach("fourth", "10.0.9.1").Status.Message, StringComparison.Ordinal);
        Assert.Equal("first", Assert.IsType<ClusterTask>(NetworkUsers.FindUser(_world.View, back)).Id);

        _world.Do(static tx => tx.Remove<ClusterTask>("first"));

        Assert.Equal(["10.0.1.77/24"], _world.Get("second").AddressesIn(back));
    }

    [Fact]
    public void Attachment_WithTheAddressOfARunningTask_WaitsUntilTheTaskHasEnded()
    {
        _world.AddNodes(1);
        string back = _world.CreateNetwork("back", static s => s.Attachable = true);
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(back)));
        _world.Advance(1);
        ClusterTask running = Assert.Single(_world.Running(web));
        string address = Assert.Single(running.AddressesIn(back));

        ClusterTask waiting = AttachContainer("container", "n1", back, address.Split('/')[0]);
        Assert.Equal(TaskState.New, waiting.ObservedState());
        Assert.Contains($"is in use by task {running.Id}", waiting.Status.Message, StringComparison.Ordinal);
        Assert.Equal([address], _world.Get(running.Id).AddressesIn(back));

        _world.RemoveService(web);
        _world.Advance(5);

        Assert.Equal([address], _world.Get("container").AddressesIn(back));
    }

    [Fact]
    public void Attachment_InAFullNetwork_GetsTheNextFreeAddress()
    {
        // 8 addresses: room for 4 containers besides their node's load balancer. The other node needs no address for them.
        _world.AddNodes(2);
        string small = _world.CreateSmallNetwork("small", 29);
        foreach (string id in (string[])["c1", "c2", "c3", "c4"])
        {
            Assert.Equal(TaskState.Assigned, AttachContainer(id, "n1", small).ObservedState());
        }

        Assert.Equal(TaskState.New, AttachContainer("c5", "n1", small).ObservedState());
        _world.Do(static tx => tx.Remove<ClusterTask>("c1"));

        Assert.Equal(TaskState.Assigned, _world.Get("c5").ObservedState());
    }

    [Fact]
    public void NetworkOfARemovedService_BeforeItsTasksMustStop_IsNotInUse()
    {
        _world.AddNodes(1);
        string back = _world.CreateNetwork("back");
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(back)));
        _world.Advance(1);

        _world.Do(tx =>
        {
            tx.Remove<Service>(web);
            Assert.Single(tx.TasksByService(web), static t => t.DesiredState == TaskState.Running);
            Assert.Null(NetworkUsers.FindUser(tx, back));
        });
    }

    [Fact]
    public void NetworkOfARunningJob_WhoseNextRunNeedsNoNetwork_IsInUse()
    {
        _world.AddNodes(1);
        string back = _world.CreateNetwork("back");
        string import = _world.CreateService(TestSpecs.ReplicatedBatchJob("import", 1, 1, s => s.Join(back)));
        _world.Advance(1);

        // Tasks in the current run keep their spec.
        _world.UpdateService(import, static s => s.WithTask(s.Task.WithNetworks([])));
        ClusterTask task = Assert.Single(_world.Tasks(import));
        Assert.Equal(task.Id, Assert.IsType<ClusterTask>(NetworkUsers.FindUser(_world.View, back)).Id);

        _world.Report(task.Id, TaskState.Complete);
        Assert.Null(NetworkUsers.FindUser(_world.View, back));
    }

    [Fact]
    public void RemovedNetwork_WhoseTasksStillStop_KeepsItsRange()
    {
        _world.AddNodes(1);
        string back = _world.CreateNetwork("back");
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(back)));
        _world.Advance(1);
        Assert.Equal(web, Assert.IsType<Service>(NetworkUsers.FindUser(_world.View, back)).Id);
        _world.Stops = static _ => false;
        _world.RemoveService(web);
        Assert.Null(NetworkUsers.FindUser(_world.View, back));
        _world.Do(tx => tx.Remove<Network>(back));

        _world.StartNewTerm();
        string next = _world.CreateNetwork("next", static s => s.Ipam = Networks.Range("10.0.1.0/24"));
        Assert.Null(_world.GetNetwork(next).Ipam);
        _world.Stops = static _ => true;
        _world.Advance(5);

        Assert.Empty(_world.View.All<ClusterTask>());
        Assert.NotNull(_world.GetNetwork(next).Ipam);
        Assert.Empty(_world.View.Get<Node>("n1")!.Attachments);
    }

    private ClusterTask AttachContainer(string id, string nodeId, string networkId, params string[] addresses)
    {
        _world.Do(tx =>
            tx.Create(
                new ClusterTask
                {
                    Id = id,
                    NodeId = nodeId,
                    DesiredState = TaskState.Running,
                    Status = new ClusterTaskStatus { State = TaskState.New },
                    Spec = new TaskSpec
                    {
                        Attachment = new NetworkAttachmentSpec { ContainerId = "c-" + id },
                        Networks =
                        {
                            new NetworkAttachmentConfig { Target = networkId, Addresses = { addresses } },
                        },
                    },
                }
            )
        );
        return _world.Get(id);
    }
}
