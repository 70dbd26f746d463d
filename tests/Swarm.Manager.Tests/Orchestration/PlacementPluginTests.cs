// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>A cluster with a plugin that requires one license per task. The "licenses" config holds one character per license.</summary>
public sealed class PlacementPluginTests : IAsyncDisposable
{
    private const string Licenses = "licenses";

    private readonly World _world = new(new OrchestrationOptions { Placement = new PlacementOptions().WithPlugins([new LicensePlugin()]) });

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Claim_OfATask_IsWrittenTogetherWithItsNode()
    {
        _world.AddNodes(1);
        SetLicenses("A");
        _world.CreateService(TestSpecs.Replicated("web", 1));

        StoreChange placement = Assert.Single(_world.Changes, static c =>
            c is { Old: ClusterTask { NodeId: "" }, New: ClusterTask { NodeId: "n1" } }
        );
        Assert.Equal([PlacementReservation.Named("license", "A")], ((ClusterTask)placement.New!).AssignedGenericResources);
    }

    [Fact]
    public void Claim_OfAStoppedTask_IsFreeForTheNextTask()
    {
        _world.AddNodes(1);
        SetLicenses("A");
        string first = _world.CreateService(TestSpecs.Replicated("first", 1));
        string second = _world.CreateService(TestSpecs.Replicated("second", 1));
        _world.RunAgents();
        Assert.Equal("no suitable node (no free license on 1 node)", Assert.Single(_world.Tasks(second)).Status.Err);

        // A new leader recovers the claim from the stored task.
        _world.StartNewTerm();
        _world.RunAgents();
        Assert.Empty(_world.Running(second));

        _world.RemoveService(first);
        _world.RunAgents();
        Assert.Equal([PlacementReservation.Named("license", "A")], Assert.Single(_world.Running(second)).AssignedGenericResources);
    }

    [Fact]
    public void Hint_ConfigChanges_PlacesTheWaitingTask()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 2));
        Assert.All(_world.Tasks(id), static t => Assert.Equal(TaskState.Pending, t.ObservedState()));

        SetLicenses("A");
        Assert.Single(_world.Tasks(id), static t => t.ObservedState() == TaskState.Assigned);

        SetLicenses("AB");
        Assert.All(_world.Tasks(id), static t => Assert.Equal(TaskState.Assigned, t.ObservedState()));
    }

    [Fact]
    public void Update_PluginRejectsTheNewTask_OldTaskRunsOn()
    {
        _world.AddNodes(1);
        SetLicenses("A");
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.RunAgents();

        _world.UpdateService(id, static s => s.WithImage("forbidden"));
        _world.Advance(30);

        Assert.Equal("web:1", Assert.Single(_world.Running(id)).Spec.Container.Image);
        Assert.Equal("update paused due to no suitable node (forbidden image on 1 node)", _world.Service(id).UpdateStatus.Message);
    }

    [Fact]
    public void Default_WithPlugins_ChecksThemAtOnce()
    {
        Assert.Equal(
            OrchestrationControllers.Default().Select(static make => make().Name),
            OrchestrationControllers.Default([new LicensePlugin()]).Select(static make => make().Name)
        );
        var error = Assert.Throws<ArgumentException>(static () =>
            OrchestrationControllers.Default([new LicensePlugin(), new LicensePlugin()])
        );
        Assert.Contains("the name \"licenses\" of plugin", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Managers_WithDifferentPlugins_AreReportedOnce()
    {
        AddManager("n1", new LicensePlugin());
        AddManager("n2", new LicensePlugin());
        Assert.Equal(0, _world.Writer.Counters.Errors);

        AddManager("n3");
        _world.CreateService(TestSpecs.Replicated("web", 1));
        Assert.Equal(1, _world.Writer.Counters.Errors);
    }

    [Fact]
    public void PluginComparison_DemotedManager_IsNoLongerCompared()
    {
        var comparison = new PluginComparison();
        comparison.NodeChanged(Manager("n1"));
        comparison.NodeChanged(Manager("n1").WithRole(NodeRole.Worker));

        comparison.NodeChanged(Manager("n2", new LicensePlugin()));

        Assert.Null(comparison.TakeDifference());
    }

    [Fact]
    public void PluginComparison_Difference_NamesTheManagersAndWhatToDo()
    {
        var comparison = new PluginComparison();
        comparison.NodeChanged(Manager("n1", new LicensePlugin()));
        var engine = new EngineDescription();
        comparison.NodeChanged(
            new Node
            {
                Id = "w1",
                Description = new NodeDescription { Hostname = "w1", Engine = engine },
            }
        );
        Assert.Null(comparison.TakeDifference());

        comparison.NodeChanged(Manager("n2"));
        MessageAssert.Mentions(comparison.TakeDifference(), "placement plugins", "(n1: licenses; n2: none)");
        comparison.NodeChanged(Manager("n2"));
        Assert.Null(comparison.TakeDifference());

        comparison.NodeRemoved("n2");
        Assert.Null(comparison.TakeDifference());
        comparison.NodeChanged(Manager("n2"));
        Assert.NotNull(comparison.TakeDifference());
    }

    private static Node Manager(string id, params IPlacementPlugin[] plugins)
    {
        var engine = new EngineDescription();
        ApplicationLabels.AddPlacementPlugins(engine.Labels, plugins);
        return new Node
        {
            Id = id,
            Role = NodeRole.Manager,
            Description = new NodeDescription { Hostname = id, Engine = engine },
        };
    }

    private void AddManager(string id, params IPlacementPlugin[] plugins) => _world.AddNode(id, node =>
        {
            Node manager = Manager(id, plugins);
            node.Role = manager.Role;
            node.Description.Engine = manager.Description.Engine;
        });

    private void SetLicenses(string names) =>
        _world.Do(tx =>
        {
            var spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = Licenses },
                Data = ByteString.CopyFromUtf8(names),
            };
            if (tx.GetByName<Config>(Licenses) is { } config)
            {
                tx.Update(config.WithSpec(spec));
            }
            else
            {
                tx.Create(new Config { Id = Licenses, Spec = spec });
            }
        });

    private sealed class LicensePlugin : IFilterPlugin, IReservePlugin
    {
        public string Name => "licenses";

        public IReadOnlyList<QueueingHint> QueueingHints { get; } =
        [
            QueueingHint.ForNodes(NodeChangeKinds.Capacity),
            QueueingHint.For<Config>(static (_, _, now) => now?.Spec.Annotations.Name == Licenses),
        ];

        public string? Filter(PlacementContext context, NodeInfo node)
        {
            if (context.Task.Spec.Container.Image == "forbidden")
            {
                return "forbidden image";
            }

            return Free(context, node) is null ? "no free license" : null;
        }

        public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node) =>
            [PlacementReservation.Named("license", Free(context, node)!)];

        private static string? Free(PlacementContext context, NodeInfo node) =>
            (context.GetByName<Config>(Licenses)?.Spec.Data.ToStringUtf8() ?? "")
                .Select(static c => c.ToString())
                .FirstOrDefault(name => !node.IsReserved("license", name));
    }
}
