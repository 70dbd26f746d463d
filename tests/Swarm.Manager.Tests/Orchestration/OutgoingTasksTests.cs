// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests that tasks that are about to stop do not count toward spreading, but still hold their resources.</summary>
public sealed class OutgoingTasksTests : IAsyncDisposable
{
    private const string Web = "svc-web";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(2, 2, 1)]
    [InlineData(3, 3, 1)]
    [InlineData(3, 6, 2)]
    [InlineData(4, 8, 3)]
    public void StartFirstUpdate_AllTasksWereOnOneNode_SpreadsThem_AndTheNextUpdateKeepsThemSpread(int nodes, int replicas, int parallelism)
    {
        _world.AddNode("n1");
        Start(_world, replicas, s => s.Update.Parallelism = (ulong)parallelism);
        for (int i = 2; i <= nodes; i++)
        {
            _world.AddNode($"n{i}");
        }

        foreach (string image in new[] { "web:2", "web:3" })
        {
            _world.UpdateService(Web, s => s.WithImage(image));
            _world.Advance(40);

            Assert.Equal(
                Enumerable.Repeat(replicas / nodes, nodes),
                _world.Running(Web).CountBy(static t => t.NodeId).Select(static n => n.Value)
            );
            Assert.All(_world.Running(Web), t => Assert.Equal(image, t.Spec.Container.Image));
        }
    }

    [Fact]
    public Task LeaderIsKilledAfterEachEntry_TheTwoTasksStayOnTwoNodes() =>
        new LeaderKills
        {
            Before = static world =>
            {
                world.AddNodes(2);
                Start(world, 2);
            },
            Command = static world => world.UpdateService(Web, static s => s.WithImage("web:2")),
        }.RunAsync(static (world, where) => Assert.True(world.Running(Web).DistinctBy(static t => t.NodeId).Count() == 2, where));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void OldTask_WhileItsReplacementStarts_StillCountsForLimits(bool reserves)
    {
        _world.AddNodes(2);
        Start(_world, 2, s =>
        {
            s.Task.Placement = new Placement { MaxReplicas = reserves ? 0u : 1u };
            s.Task.Resources = new ResourceRequirements { Reservations = new Resources { MemoryBytes = reserves ? 5L << 30 : 0 } };
        });

        // Without a node to wait for, the update would stop the old task.
        _world.AddNode("spare", static n => n.Status.State = NodeStatus.Types.State.Unknown);
        _world.UpdateService(Web, static s => s.WithImage("web:2"));
        _world.Advance(5);

        Assert.Equal("", Assert.Single(_world.MustRun(Web), static t => t.Spec.Container.Image == "web:2").NodeId);
    }

    [Fact]
    public void OldTask_ItsUpdateIsCanceled_CountsAgain()
    {
        _world.AddNodes(2);
        Start(_world, 1);
        _world.OnRun = static t => t.Spec.Container.Image == "web:2" ? TaskState.Starting : TaskState.Running;
        _world.UpdateService(Web, static s => s.WithImage("web:2"));
        _world.Advance(1);
        _world.UpdateService(Web, static s => s.WithImage("web:1").WithUpdate(null));
        _world.Advance(1);

        _world.Scale(Web, 2);
        _world.Advance(1);

        Assert.Equal(["n1", "n2"], _world.Running(Web).Select(static t => t.NodeId));
    }

    [Fact]
    public async Task Drain_ItsTasksAreReplacedOneByOne_TheyDoNotCountForTheirZone()
    {
        await using var world = new World(writer: new StoreWriterOptions { MaxWritesPerController = 1 });
        world.AddNode("a1", static n => n.Spec.Annotations.Labels["zone"] = "a");
        Start(world, 4, static s =>
            s.Task.Placement = new Placement
            {
                Preferences = { new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = "node.labels.zone" } } },
            }
        );
        world.AddNode("a2", static n => n.Spec.Annotations.Labels["zone"] = "a");
        world.AddNode("b1", static n => n.Spec.Annotations.Labels["zone"] = "b");

        world.SetAvailability("a1", NodeSpec.Types.Availability.Drain);
        world.Advance(5);

        List<ClusterTask> running = world.Running(Web);
        Assert.Equal(["a2", "b1", "a2", "b1"], running.Select(static t => t.NodeId));
    }

    private static void Start(World world, int replicas, Action<ServiceSpec>? change = null)
    {
        world.CreateService(TestSpecs.Replicated("web", (ulong)replicas, s =>
            {
                s.Update = new UpdateConfig { Parallelism = 1, Order = UpdateConfig.Types.UpdateOrder.StartFirst };
                change?.Invoke(s);
            }));
        world.RunAgents();
    }
}
