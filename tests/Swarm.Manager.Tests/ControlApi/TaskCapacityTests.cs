// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Sandboxing;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>The manager has the smallest budget, which is about 1,300 small tasks.</summary>
public sealed class TaskCapacityTests
{
    private readonly SandboxWorld _world = new(verifies: false);

    public TaskCapacityTests() => SetMemory(1);

    [Theory]
    [InlineData("replicas")]
    [InlineData("completions")]
    [InlineData("autoscaling")]
    [InlineData("attempts")]
    [InlineData("large spec")]
    public void Create_MoreThanTheSmallestManagerHolds_IsRefused(string kind)
    {
        ServiceSpec spec = Spec("web", kind is "attempts" or "large spec" ? 200UL : 1);
        switch (kind)
        {
            case "replicas":
                spec.Replicated.Replicas = 2_000;
                break;
            case "completions":
                spec.ReplicatedJob = new ReplicatedJob { MaxConcurrent = 1, TotalCompletions = 2_000 };
                break;
            case "autoscaling":
                spec.Annotations.Labels[ScaledReplicas.RangeLabel] = "1..2000";
                spec.Annotations.Labels["swarm.scale.on"] = "cpu=70%";
                spec.Task.Resources = new() { Reservations = new() { NanoCpus = 1_000_000 } };
                break;
            case "attempts":
                spec.Task.Restart = new RestartPolicy { MaxAttempts = 9 };
                break;
            default:
                spec.Task.Container.Env.Add("A=" + new string('a', 10_000));
                break;
        }

        Assert.StartsWith(TaskCapacity.Full.Text[..20], AssertFull(() => Create(spec)), StringComparison.Ordinal);
        SetMemory(256 << 20);
        Create(spec);
    }

    [Fact]
    public void ServicesAndSandboxes_ShareTheRoom_AndShrinkingAlwaysWorks()
    {
        Create(Spec("a", 600));
        Create(Spec("b", 600));
        _world.StartNewTerm();
        AssertFull(() => Create(Spec("c", 600)));
        AssertFull(() => Scale("a", 900));
        AssertFull(() => _world.Create("box", SandboxWorld.Spec(static s => s.Task.Container.Env.Add("A=" + new string('a', 100_000)))));

        SetMemory(256 << 20);
        Scale("a", 900);
        SetMemory(1);
        Scale("a", 899);
        _world.World.Ask(async () => await _world.World.Control.RemoveServiceAsync(new() { ServiceId = Find("a").Id }));
        Create(Spec("c", 600));
    }

    [Theory]
    [InlineData(10, 2)]
    [InlineData(800, 1)]
    public void History_IsKeptOnlyWhileThereIsRoom(ulong others, int tasks)
    {
        Create(Spec("others", others));
        ServiceSpec spec = Spec("web", 1);
        spec.Task.Placement = null;
        Create(spec);
        _world.Wait(1);

        _world.Report(TaskState.Failed);
        _world.Wait(1);

        Assert.Equal(tasks, _world.World.State.TasksByService(Find("web").Id).Count());
    }

    private static ServiceSpec Spec(string name, ulong replicas) =>
        new()
        {
            Annotations = new() { Name = name },
            Task = new()
            {
                Container = new() { Image = "x" },
                Placement = new() { Constraints = { "node.id==none" } },
            },
            Replicated = new() { Replicas = replicas },
        };

    private static string AssertFull(Action call) => SandboxWorld.AssertFails(StatusCode.ResourceExhausted, call);

    private Service Find(string name) => _world.World.State.GetByName<Service>(name)!;

    private void Create(ServiceSpec spec) =>
        _world.World.Ask(async () => await _world.World.Control.CreateServiceAsync(new() { Spec = spec }));

    private void Scale(string name, ulong replicas)
    {
        Service service = Find(name);
        var request = new UpdateServiceRequest
        {
            ServiceId = service.Id,
            ServiceVersion = service.Meta.Version,
            Spec = Spec(name, replicas),
        };
        _world.World.Ask(async () => await _world.World.Control.UpdateServiceAsync(request));
    }

    private void SetMemory(long bytes) =>
        _world.Write(tx =>
        {
            Node manager = tx.NodesByRole(NodeRole.Manager).Single().Clone();
            manager.Description = new NodeDescription { Engine = new EngineDescription() };
            NodeProcesses.MemoryLabel.Set(manager.Description.Engine.Labels, bytes);
            tx.Update(manager);
        });
}
