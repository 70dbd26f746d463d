// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Services whose data is on one node, with real agents and fake containers.</summary>
public sealed class PinnedServiceTests
{
    private static ServiceBuilder Database => WithVolume(ServiceBuilder.Replicated("db"));

    [Theory]
    [InlineData("database", true)]
    [InlineData("global", true)]
    [InlineData("placed by an earlier version", true)]
    [InlineData("cache", false)]
    [InlineData("scaled up", false)]
    public void Deployment_StopsOnlyWhatCanRunElsewhere(string kind, bool keepsRunning)
    {
        using var world = Create();
        ServiceBuilder builder = kind switch
        {
            "global" => WithVolume(ServiceBuilder.Global("db")),
            "cache" => Database.Label("swarm.data.stay", "false"),
            _ => Database,
        };
        Service service = world.Call(c => c.Services.CreateAsync(builder.Constraint("node.hostname==worker")));
        world.RunFor(5);
        FakeProcess first = Assert.Single(world.Started);
        if (kind == "scaled up")
        {
            world.Call(c => c.Services.UpdateAsync(service.Id, static spec => spec.WithReplicated(new ReplicatedService { Replicas = 2 })));
        }
        else if (kind == "placed by an earlier version")
        {
            world.Call(() =>
                world
                    .Machines[0]
                    .Node.Manager!.Writer.SubmitAsync("test", static tx =>
                        tx.Update(PinnedTasks.With(tx.All<ClusterTask>().Single(), false))
                    )
            );
        }

        world.RunFor(5);
        world.Stop(world.Worker, gracefully: true);
        world.RunFor(90);
        world.Start(world.Worker);
        world.RunFor(30);

        Assert.Equal(keepsRunning, first.Exit is null);
        Assert.Equal(keepsRunning, world.Started.Count == 1);
        world.Call(c => c.Nodes.UpdateAsync(world.Worker.Node.NodeId, static s => s.Availability = NodeSpec.Types.Availability.Drain));
        world.Settle(() => first.Exit is null ? "a drain does not stop it" : null, seconds: 30);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodeCutOff_DuringTheFirstStart_NeverLeavesDataOnTwoNodes(bool hasStarted)
    {
        using var world = Create();
        world.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(20);
        world.Worker.Engine.Latency = TimeSpan.FromMilliseconds(20);
        SetManager(NodeSpec.Types.Availability.Pause);
        _ = world.Begin(static c => c.Services.CreateAsync(Database));
        world.Until(() => hasStarted ? world.Started.Count > 0 : world.Worker.Engine.Containers.Any());

        world.Isolate(world.Worker);
        SetManager(NodeSpec.Types.Availability.Active);
        world.RunFor(120);
        world.StopFaults();
        world.RunFor(60);

        FakeContainerEngine expected = hasStarted ? world.Worker.Engine : world.Machines[0].Engine;
        Assert.All(world.Started, process => Assert.Same(expected, process.Container.Engine));
        Assert.Single(world.Started, static process => process.Exit is null);

        void SetManager(NodeSpec.Types.Availability availability) =>
            world.Call(c => c.Nodes.UpdateAsync(world.Machines[0].Node.NodeId, spec => spec.Availability = availability));
    }

    private static ServiceBuilder WithVolume(ServiceBuilder service) =>
        service.Image("box").Container(static c => c.Volume("rows", "/data"));
}
