// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests that a task is not stopped just because its node has not yet reported what the task requires.</summary>
public sealed class UnknownNodeTests : IAsyncDisposable
{
    // What a node might report while its container engine is unresponsive.
    private static readonly Dictionary<string, Func<NodeDescription, NodeDescription?>> Reports = new(StringComparer.Ordinal)
    {
        ["nothing"] = static _ => null,
        ["an empty description"] = static _ => new NodeDescription(),
        ["only its name"] = static d => new NodeDescription { Hostname = d.Hostname },
        ["its runtimes"] = static d => new NodeDescription
        {
            Hostname = d.Hostname,
            Resources = new Resources(),
            Engine = new EngineDescription { Plugins = { d.Engine.Plugins } },
        },
        ["its runtimes and the resources of another executor"] = static d => new NodeDescription
        {
            Hostname = d.Hostname,
            Resources = new Resources { NanoCpus = d.Resources.NanoCpus, MemoryBytes = d.Resources.MemoryBytes },
            Engine = new EngineDescription { Plugins = { d.Engine.Plugins } },
        },
        ["no memory"] = static d => d.WithResources(d.Resources.WithMemoryBytes(0)),
        ["no processors"] = static d => d.WithResources(d.Resources.WithNanoCpus(0)),
        ["no platform"] = static d => d.WithPlatform(null),
        ["an empty platform"] = static d => d.WithPlatform(new Platform()),
    };

    private readonly World _world = new();

    public static TheoryData<string, string> Cases()
    {
        var cases = new TheoryData<string, string>();
        foreach (string report in Reports.Keys)
        {
            foreach (string mode in (string[])["replicated", "global", "job", "global job"])
            {
                cases.Add(report, mode);
            }
        }

        return cases;
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [MemberData(nameof(Cases))]
    public void NodeDoesNotReportEverything_TaskStaysUntilTheNodeViolatesItsSpec(string report, string mode)
    {
        _world.AddNode("n1", static n => n.Description = Describe());
        _world.AddNode("n2", static n =>
        {
            n.Description = Describe();
            n.Description.Engine.Labels["disk"] = "hdd";
        });
        string id = _world.CreateService(Create(mode));
        _world.Advance(1);
        string task = Assert.Single(_world.Tasks(id)).Id;
        Assert.Equal(("n1", TaskState.Running), (_world.Get(task).NodeId, _world.Get(task).ObservedState()));

        _world.ChangeNode("n1", n => n.WithDescription(Reports[report](n.Description)));
        _world.Advance(10);
        _world.StartNewTerm();
        _world.Advance(10);
        Assert.Equal(task, Assert.Single(_world.Tasks(id)).Id);
        Assert.Equal(TaskState.Running, _world.Get(task).ObservedState());

        NodeDescription changed = Describe();
        changed.Engine.Labels["disk"] = "hdd";
        _world.ChangeNode("n1", n => n.WithDescription(changed));
        _world.Advance(10);
        Assert.DoesNotContain(_world.Running(id), t => t.Id == task);
    }

    [Fact]
    public void UpdateOfThePlacement_NodeHasNotDescribedItself_TaskStays()
    {
        _world.AddNode("n1", static n => n.Description = Describe());
        string id = _world.CreateService(Create("replicated"));
        _world.Advance(1);
        string task = _world.MustRunIn(id, 1).Id;

        _world.ChangeNode("n1", static n => n.WithDescription(null));
        _world.UpdateService(id, static s =>
            s.WithTask(s.Task.WithPlacement(new Placement { Constraints = { "node.platform.arch==x86_64" } }))
        );
        _world.Advance(30);

        Assert.Equal(task, Assert.Single(_world.Running(id)).Id);
    }

    [Theory]
    [InlineData("replicated")]
    [InlineData("global")]
    [InlineData("job")]
    [InlineData("global job")]
    public void NodeWasDown_ReturnsBeforeAReplacementStarts_TaskContinues(string mode)
    {
        _world.AddNode("n1", static n => n.Description = Describe());
        string id = _world.CreateService(Create(mode));
        _world.Advance(1);
        string task = Assert.Single(_world.Tasks(id)).Id;

        _world.TakeDown("n1");
        _world.Advance(20);
        _world.StartNewTerm();
        _world.BringBack("n1");
        _world.Advance(20);

        Assert.Equal([task], _world.Tasks(id).Where(static t => t.DesiredState <= TaskState.Complete).Select(static t => t.Id));
        Assert.Equal(TaskState.Running, _world.Get(task).ObservedState());
    }

    [Theory]
    [InlineData("replicated", TaskState.Failed)]
    [InlineData("replicated", TaskState.Complete)]
    [InlineData("global", TaskState.Failed)]
    [InlineData("global", TaskState.Complete)]
    public void NodeWasOff_TaskIsGone_IsReplacedWithoutARestartAttempt(string mode, TaskState end)
    {
        _world.AddNode("n1", static n => n.Description = Describe());
        string id = _world.CreateService(Create(mode));
        _world.Advance(1);
        string task = Assert.Single(_world.Tasks(id)).Id;
        _world.TakeDown("n1");
        _world.Advance(20);

        _world.BringBack("n1");
        _world.Report(task, end, "the container was stopped");
        _world.Advance(10);

        ClusterTask next = Assert.Single(_world.Running(id));
        Assert.NotEqual(task, next.Id);
        Assert.Equal(0, next.GetRestarts());
    }

    [Fact]
    public void NodeWasDown_ReturnsAfterAReplacementStarted_TaskStopsAndNeverContinues()
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.Advance(1);
        ClusterTask old = _world.MustRunIn(id, 1);
        _world.TakeDown(old.NodeId);
        _world.Advance(10);
        string other = Assert.Single(_world.Running(id)).NodeId;
        Assert.NotEqual(old.NodeId, other);

        // The node has received the stop request; the task is just slow to stop.
        _world.Stops = static _ => false;
        _world.BringBack(old.NodeId);
        _world.TakeDown(other);
        _world.Advance(10);

        Assert.Equal((TaskState.Shutdown, TaskState.Running), (_world.Get(old.Id).DesiredState, _world.Get(old.Id).ObservedState()));
    }

    private static NodeDescription Describe() =>
        new()
        {
            Hostname = "host",
            Platform = new Platform { Os = "linux", Architecture = "x86_64" },
            Resources = new Resources
            {
                NanoCpus = 4_000_000_000,
                MemoryBytes = 8L << 30,
                Generic =
                {
                    new GenericResource
                    {
                        DiscreteResourceSpec = new DiscreteGenericResource { Kind = "gpu", Value = 1 },
                    },
                },
            },
            Engine = new EngineDescription
            {
                EngineVersion = "28.5",
                Labels = { ["disk"] = "ssd" },
                Plugins =
                {
                    new PluginDescription { Type = RuntimeNames.PluginType, Name = RuntimeNames.Docker },
                },
            },
        };

    private static ServiceSpec Create(string mode)
    {
        ServiceSpec spec = mode switch
        {
            "replicated" => TestSpecs.Replicated("db", 1, Change),
            "global" => TestSpecs.Global("db", Change),
            "job" => TestSpecs.ReplicatedBatchJob("db", 1, 1, Change),
            _ => TestSpecs.GlobalBatchJob("db", Change),
        };
        return spec;
    }

    private static void Change(ServiceSpec spec)
    {
        spec.Constrain("node.hostname==host", "node.platform.os==linux", "node.platform.arch!=arm64", "engine.labels.disk==ssd");
        spec.Restart(Condition.OnFailure);
        spec.Task.Resources = new ResourceRequirements
        {
            Reservations = new Resources
            {
                NanoCpus = 1_000_000_000,
                MemoryBytes = 1L << 30,
                Generic =
                {
                    new GenericResource
                    {
                        DiscreteResourceSpec = new DiscreteGenericResource { Kind = "gpu", Value = 1 },
                    },
                },
            },
        };
    }
}
