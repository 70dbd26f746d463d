// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class OpenBackendReplacementTests
{
    [Fact]
    public async Task Upgrade_ClosesThePorts_OnceNoGatewayNeedsThem()
    {
        await using var world = new World(more: static () => new OpenBackendReplacement());
        world.AddNode("n1");
        world.AddNode("gateway", static node =>
        {
            node.Role = NodeRole.Manager;
            node.Spec.Availability = NodeSpec.Types.Availability.Pause;
        });
        Advertise(world, "n1", NodeCapabilities.Supervision, PublishedService.TunnelCapability, PublishedService.LoopbackCapability);
        Advertise(world, "gateway", NodeCapabilities.Supervision);
        string id = world.CreateService(Published());
        world.Advance(10);
        ReportPorts(world, id);
        world.Advance(60);
        string[] before = [.. world.Running(id).Select(static task => task.Id)];
        Assert.Equal([false, false], world.Running(id).Select(IsPrivate));

        Advertise(world, "gateway", PublishedService.TunnelCapability);
        world.Advance(60);
        ReportPorts(world, id);
        string[] after = [.. world.Running(id).Select(static task => task.Id)];
        world.StartNewTerm();
        world.Advance(60);

        Assert.Equal([true, true], world.Running(id).Select(IsPrivate));
        Assert.Empty(before.Intersect(after));
        Assert.Equal(after, world.Running(id).Select(static task => task.Id));
        Assert.Null(world.Service(id).PreviousSpec);
    }

    [Fact]
    public async Task OpenPort_IsKeptUntilItsNodeCanCloseIt_AndAFailureDoesNotRollBack()
    {
        await using var world = new World(more: static () => new OpenBackendReplacement());
        world.AddNode("n1");
        ServiceSpec spec = Published();
        spec.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Rollback };
        string id = world.CreateService(spec);
        world.UpdateService(id, static s => s.WithImage("web:2"));
        world.Advance(60);
        ReportPorts(world, id, canBindLoopback: false);
        string[] before = [.. world.Running(id).Select(static task => task.Id)];
        world.Advance(60);
        Assert.Equal(before, world.Running(id).Select(static task => task.Id));

        world.OnRun = static _ => TaskState.Failed;
        Advertise(world, "n1", PublishedService.LoopbackCapability);
        world.Advance(60);

        Assert.Equal(UpdateStatus.Types.UpdateState.Paused, world.Service(id).UpdateStatus.State);
        Assert.Equal("web:2", world.Service(id).Spec.Task.Container.Image);
    }

    private static ServiceSpec Published()
    {
        ServiceSpec spec = TestSpecs.Replicated("web", 2);
        spec.Annotations.Labels[GatewayLabels.Host] = "shop.example";
        return spec;
    }

    private static bool IsPrivate(ClusterTask task) => PublishedService.IsPrivate(task, task.Endpoint.Ports.Single());

    private static void Advertise(World world, string id, params string[] capabilities) => world.ChangeNode(id, stored =>
        {
            Node node = stored.Clone();
            node.Description.Engine ??= new EngineDescription();
            Array.ForEach(capabilities, name => node.Description.Engine.Labels[NodeCapabilities.Label(name)] = "true");
            return node;
        });

    private static void ReportPorts(World world, string id, bool canBindLoopback = true)
    {
        foreach (ClusterTask task in world.Running(id))
        {
            PortConfig port = task.Endpoint.Ports.Single().WithPublishedPort(32768);
            port = canBindLoopback && IsPrivate(task) ? port.WithName(PublishedService.LoopbackPortName) : port;
            world.Do(tx => tx.Update(task.WithStatus(task.Status.WithPortStatus(new PortStatus { Ports = { port } }))));
        }
    }
}
