// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;

namespace Swarm.Docker.Tests;

/// <summary>Tests in which another program kills, removes, stops or pauses containers of a service.</summary>
public sealed class EngineFailureFromOutsideTests(EngineFailureFromOutsideTests.OneEngine on)
    : IClassFixture<EngineFailureFromOutsideTests.OneEngine>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private EngineFailureCluster Cluster => on.Cluster;

    private IContainerOperations Containers => Cluster.Others[0].Containers;

    [Fact]
    public async Task Kill_OneOfThree_IsReplacedInItsSlotAndTheReasonSaysWhatHappened()
    {
        (Service service, ClusterTask hit, string container) = await StartAsync("killed");

        await Containers.KillContainerAsync(container, new() { Signal = "SIGKILL" }, Cancel);

        ClusterTask failed = await IsReplacedAsync(service, hit);
        Assert.Equal(TaskState.Failed, failed.Status.State);
        Assert.Equal("task: non-zero exit (137): killed externally by SIGKILL", failed.Status.Err);
        await Cluster.Ctl.ShowsAsync("killed", failed.Status.Err);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task RemoveByForce_OneOfThree_IsReplacedInItsSlotAndTheReasonSaysWhatHappened()
    {
        (Service service, ClusterTask hit, string container) = await StartAsync("removed");

        await Containers.RemoveContainerAsync(container, new() { Force = true }, Cancel);

        ClusterTask failed = await IsReplacedAsync(service, hit);
        Assert.Equal(TaskState.Failed, failed.Status.State);
        Assert.Equal($"container removed.{hit.Slot}.{hit.Id} was removed externally", failed.Status.Err);
        await Cluster.Ctl.ShowsAsync("removed", failed.Status.Err);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Stop_ProgramEndsWell_IsCompleteAndReplaced()
    {
        (Service service, ClusterTask hit, string container) = await StartAsync("stopped");

        await Containers.StopContainerAsync(container, new() { WaitBeforeKillSeconds = 5 }, Cancel);

        ClusterTask ended = await IsReplacedAsync(service, hit);
        Assert.Equal(TaskState.Complete, ended.Status.State);
        Assert.Equal("finished", ended.Status.Message);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Stop_ReplacedOnlyOnFailure_StaysEndedLikeWorkThatIsDone()
    {
        ServiceSpec spec = EngineFailureCluster.Spec("once", 1);
        spec.Task.Restart.Condition = Api.RestartPolicy.Types.RestartCondition.OnFailure;
        (Service service, ClusterTask hit, string container) = await StartAsync(spec);

        await Containers.StopContainerAsync(container, new() { WaitBeforeKillSeconds = 5 }, Cancel);

        await Cluster.UntilTaskAsync(service, "the task is complete", t => t.Id == hit.Id && t.Status.State == TaskState.Complete);
        await EngineFailureCluster.HoldsAsync(TimeSpan.FromSeconds(1), () =>
            Assert.Equal([hit.Id], Cluster.Cluster.State.TasksByService(service.Id).Select(t => t.Id))
        );
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Pause_ThenUnpause_NothingIsReplaced()
    {
        (Service service, ClusterTask hit, string container) = await StartAsync("frozen");
        string[] before = Ids(service);

        await Containers.PauseContainerAsync(container, Cancel);
        await EngineFailureCluster.HoldsAsync(TimeSpan.FromSeconds(1), () => Assert.Equal(before, Ids(service)));
        await Containers.UnpauseContainerAsync(container, Cancel);
        await Containers.KillContainerAsync(container, new() { Signal = "SIGKILL" }, Cancel);

        await IsReplacedAsync(service, hit);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Pause_ServiceRemoved_TheFrozenContainerGoesToo()
    {
        (Service service, _, string container) = await StartAsync("ice");

        await Containers.PauseContainerAsync(container, Cancel);

        await RemoveAsync(service);
        await Assert.ThrowsAsync<DockerContainerNotFoundException>(() => Containers.InspectContainerAsync(container, Cancel));
    }

    [Fact]
    public async Task StopOfTheEngine_NewService_WaitsAndTheReasonSaysForWhat()
    {
        await Cluster.Engines[0].StopAsync(Cancel);
        Service service = await Cluster.Client.Services.CreateAsync(EngineFailureCluster.Spec("waits", 1), cancellationToken: Cancel);

        // The managers may reject the first task, to try another node.
        ClusterTask waits = await Cluster.UntilTaskAsync(service, "a task reports what it waits for", static t =>
            t.Status.Err.Length > 0 && t.Status.GetReason() != StatusReason.TaskRejected
        );
        Assert.Equal(TaskState.Preparing, waits.Status.State);
        MessageAssert.Mentions(
            waits.Status.Err,
            $"{Cluster.Engines[0].Endpoint.OriginalString}",
            "socket does not exist",
            "DOCKER_HOST",
            "DockerExecutorOptions.Endpoint",
            "--engine-addr"
        );
        await Cluster.Ctl.ShowsAsync("waits", waits.Status.Err);

        await Cluster.Engines[0].RestartAsync(Cancel);
        await Cluster.UntilRunningAsync(service, 1);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task RestartOfTheNode_EngineDoesNotRespond_TaskContinues()
    {
        ServiceSpec spec = EngineFailureCluster.Spec("db", 1);
        spec.Task.Placement = new Api.Placement { Constraints = { "node.platform.os==linux" } };
        spec.Task.Resources = new Api.ResourceRequirements
        {
            Reservations = new Api.Resources { NanoCpus = 50_000_000, MemoryBytes = 16 << 20 },
        };
        Service service = await Cluster.CreateAsync(spec);
        ClusterTask task = Assert.Single(EngineFailureCluster.Running(Cluster.Cluster.State, service));
        TestClusterNode node = Cluster.Cluster.Nodes.Single(n => n.Id == task.NodeId);

        await Cluster.Cluster.KillAsync(node);
        await Cluster.Engines[0].PauseAsync(Cancel);
        await Cluster.Cluster.StartAsync(node);
        await Cluster.WaitUntilAsync("the node reports that its engine does not respond", state =>
            state.Get<Node>(node.Id)!.GetProblem().Length > 0
        );
        await Cluster.Engines[0].ResumeAsync(Cancel);
        await Cluster.WaitUntilAsync("the engine responds", state => state.Get<Node>(node.Id)!.GetProblem().Length == 0);

        Assert.Equal([task.Id], Cluster.Cluster.State.TasksByService(service.Id).Select(static t => t.Id));
        Assert.Equal([task.Id], Ids(service));
        await RemoveAsync(service);
    }

    private Task<(Service Service, ClusterTask Hit, string Container)> StartAsync(string name) =>
        StartAsync(EngineFailureCluster.Spec(name, 3));

    private async Task<(Service Service, ClusterTask Hit, string Container)> StartAsync(ServiceSpec spec)
    {
        Service service = await Cluster.CreateAsync(spec);
        ClusterTask hit = EngineFailureCluster.Running(Cluster.Cluster.State, service)[0];
        return (service, hit, hit.Status.Container.ContainerId);
    }

    private string[] Ids(Service service) => [.. EngineFailureCluster.Running(Cluster.Cluster.State, service).Select(t => t.Id)];

    // Tasks in the other slots must be unaffected.
    private async Task<ClusterTask> IsReplacedAsync(Service service, ClusterTask hit)
    {
        Dictionary<ulong, string> others = Cluster
            .Cluster.State.TasksByService(service.Id)
            .Where(t => t.Slot != hit.Slot)
            .ToDictionary(t => t.Slot, t => t.Id);
        await Cluster.UntilTaskAsync(service, $"slot {hit.Slot} runs again", t =>
            t.Slot == hit.Slot && t.Id != hit.Id && t.Status.State == TaskState.Running
        );
        await Cluster.UntilContainersMatchAsync();
        Assert.Equal(3, EngineFailureCluster.Running(Cluster.Cluster.State, service).Select(t => t.Slot).Distinct().Count());
        Assert.All(others, o => Assert.Equal(TaskState.Running, Cluster.Cluster.State.Get<ClusterTask>(o.Value)!.Status.State));
        return Cluster.Cluster.State.Get<ClusterTask>(hit.Id)!;
    }

    private async Task RemoveAsync(Service service)
    {
        await Cluster.Client.Services.RemoveAsync(service.Id, Cancel);
        await Cluster.WaitUntilAsync("the tasks of the service are deleted", state => !state.TasksByService(service.Id).Any());
        await Cluster.UntilContainersMatchAsync();
    }

    public sealed class OneEngine : IAsyncLifetime
    {
        internal EngineFailureCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() =>
            Cluster = await EngineFailureCluster.StartAsync(new Swarm.Tests.Engines.PrivateEngineOptions());

        public ValueTask DisposeAsync() => Cluster?.DisposeAsync() ?? default;
    }
}
