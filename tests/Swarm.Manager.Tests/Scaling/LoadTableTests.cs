// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Scaling;

/// <summary>Tests which node reports count, and which nodes are considered missing.</summary>
public sealed class LoadTableTests : IAsyncDisposable
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly ScalingSettings Settings = new(0, 5, [ScalingTarget.Parse("metric=web:10")], TimeSpan.Zero, "");

    private readonly World _world = new(new OrchestrationOptions { Admission = World.Admission });
    private readonly LoadTable _table = new();
    private readonly ServiceSpec _spec = new()
    {
        Annotations = new Annotations { Name = "web", Labels = { ["swarm.gateway.path"] = "/" } },
        Task = new TaskSpec { Container = new ContainerSpec { Image = "shop" } },
    };

    private readonly NodeSets _nodes = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData("", true)]
    [InlineData("ci", false)]
    public void Add_NodeReportsAWaitingGatewayClient_CountsUnlessItIsReserved(string reservation, bool counts)
    {
        _world.AddNodes(1);
        _world.SetLabel("n1", ReservedNodes.Label, reservation);

        var load = new ServiceLoad { Traffic = new() { IsClientWaiting = true } };

        Assert.Equal(counts, _table.Add("n1", load, _spec, Settings, _world.View, Start)!.IsClientWaiting);
    }

    [Theory]
    [InlineData(RuntimeNames.InProcess, true, false, 900)]
    [InlineData(RuntimeNames.InProcess, false, false, 0)]
    [InlineData(RuntimeNames.Process, true, false, 0)]
    [InlineData(RuntimeNames.Docker, true, false, 0)]
    [InlineData(RuntimeNames.Docker, true, true, 900)]
    public void Add_NodeClaimsTheProgram_CountsOnlyForDeclaredWorkOrAManager(string runtime, bool isDeclared, bool isManager, int total)
    {
        _world.AddNode("n1", n =>
        {
            n.Role = isManager ? NodeRole.Manager : NodeRole.Worker;
            n.Description.Engine = new() { Labels = { [ApplicationLabels.ServicePrefix + "web"] = "1.0.0" } };
        });
        if (runtime != RuntimeNames.Docker)
        {
            _spec.Task.Generic = new() { Kind = runtime };
        }

        if (isDeclared)
        {
            _spec.Annotations.Labels[ScaledReplicas.DeclarationLabel] = "1.0.0 digest";
        }

        var load = new ServiceLoad
        {
            ServiceId = "web",
            Values =
            {
                new LoadValue { Source = "metric=web", Value = 900 },
            },
        };
        _table.Add("n1", load, _spec, Settings, _world.View, Start);

        Assert.Equal(total, (int)_table.Read(Settings.Targets[0], Settings, [], 0, Start).Load.Sum);
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(30, 1)]
    public void Read_ProcessorTimeOfAStartingTask_DoesNotCount(int seconds, int measured)
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.RunAgents();
        ClusterTask task = Assert.Single(_world.Running(id));
        ServiceSpec spec = new Swarm.Core.ServiceBuilder(_world.Service(id).Spec.Clone())
            .Label("swarm.scale.replicas", "1..6")
            .Label("swarm.scale.on", "cpu=70%");
        ScalingSettings settings = ScalingSettings.Find(spec)!;
        DateTimeOffset now = _world.Time.GetUtcNow().AddSeconds(seconds);
        var load = new ServiceLoad
        {
            ServiceId = id,
            Values =
            {
                new LoadValue
                {
                    Source = ScalingTarget.Cpu,
                    TaskId = task.Id,
                    Value = 1,
                },
            },
        };

        _table.Add("n1", load, spec, settings, _world.View, now);

        Assert.Equal(measured, _table.Read(settings.Targets[0], settings, [task], 0, now).Load.Measured);
    }

    [Fact]
    public void FindSilent_FollowsReportsAndNodes_AndKeepsItsSet()
    {
        _world.AddNodes(2);
        SortedSet<string> first = _table.FindSilent(Nodes());
        Assert.Equal(("n1 n2", "n1 n2"), (Silent(null), Silent(2)));

        Report("n1", version: 1);
        Report("n2", version: 2);
        _world.SetLabel("n1", "zone", "a");
        Assert.Equal(("", "n1", "n2"), (Silent(null), Silent(2), Silent(1)));

        _world.AddNode("n3");
        _world.TakeDown("n2");
        Assert.Equal(("n3", "n3"), (Silent(null), Silent(1)));
        Assert.Same(first, _table.FindSilent(Nodes()));

        _table.Expire(Start.AddMinutes(1));
        Assert.Equal(("n1 n3", "n1 n3"), (Silent(null), Silent(1)));

        string Silent(ulong? version) => string.Join(" ", _table.FindSilent(Nodes(), version));
    }

    [Fact]
    public void HasLostClients_DownNode_CountsForFiveMinutes_OrForAnHourWithConnections()
    {
        _world.AddNodes(1);
        Assert.False(IsLost(0));
        _world.TakeDown("n1");
        Assert.Equal((true, true, false), (IsLost(0), IsLost(4), IsLost(5)));

        Report("n1", version: 1, open: 1);
        Assert.Equal((true, false), (IsLost(59), IsLost(60)));

        _world.RemoveNode("n1");
        Assert.False(IsLost(0));

        bool IsLost(int minutes) => _table.HasLostClients(Nodes(), Start.AddMinutes(minutes));
    }

    [Fact]
    public void StepDown_TheLastTaskHasAClient_TheIdleTasksStop()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(
            ServiceBuilder
                .From(TestSpecs.Replicated("shop", 3))
                .Replicas(1, 3)
                .ScaleOn("cpu=70%")
                .Replicas(3)
                .Label(ScalingSettings.ReplicasLabel, "1..3")
        );
        _world.RunAgents();
        ClusterTask busy = _world.MustRunIn(id, 3);
        _table.Add(
            "n1",
            new ServiceLoad
            {
                Traffic = new() { OpenConnections = 1, BusyTaskIds = { busy.Id } },
            },
            _spec,
            Settings,
            _world.View,
            Start
        );
        var write = new ScalingWrite(_world.Service(id), new ScalingDecision { FromReplicas = 3, ToReplicas = 1 }, null)
        {
            BusySlots = _table.FindBusySlots(Settings, _world.Running(id)),
        };

        _world.Do(tx => Assert.True(write.Apply(tx, new ServiceAdmission(SwarmManager.DefaultFeatures, new ManagerStatusList()))));
        _world.Advance(20);

        Assert.Equal(busy.Id, Assert.Single(_world.Running(id)).Id);
    }

    private NodeSets Nodes()
    {
        for (int i = 1; i <= 3; i++)
        {
            string id = $"n{i}";
            if (_nodes.Set(id, _world.View.Get<Node>(id)))
            {
                _table.OnNodeChanged(id, _nodes);
            }
        }

        return _nodes;
    }

    private void Report(string node, ulong version, ulong open = 0) =>
        _table.Add(
            node,
            new ServiceLoad
            {
                TargetsVersion = version,
                Traffic = new() { OpenConnections = open },
            },
            _spec,
            Settings,
            _world.View,
            Start
        );
}
