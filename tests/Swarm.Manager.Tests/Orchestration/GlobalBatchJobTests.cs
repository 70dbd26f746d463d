// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class GlobalBatchJobTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Job_EachSuitableNode_RunsItsTaskOnce()
    {
        _world.OnRun = static _ => TaskState.Complete;
        _world.AddNodes(3);
        _world.SetLabel("n2", "disk", "ssd");
        _world.SetLabel("n3", "disk", "ssd");
        string id = _world.CreateService(TestSpecs.GlobalBatchJob("scan", static s => s.Constrain("node.labels.disk==ssd")));
        _world.Advance(60);
        Assert.Equal(["n2", "n3"], Completed(id));
        Assert.All(_world.Tasks(id), static t => Assert.False(t.HasFirstSlot()));
        Assert.True(ServiceCompletion.HasRunFinished(_world.Service(id), _world.View));

        // A node that becomes eligible later also runs the task.
        _world.SetLabel("n1", "disk", "ssd");
        _world.Advance(60);
        Assert.Equal(["n1", "n2", "n3"], Completed(id));
        Assert.Equal(3, _world.Tasks(id).Count);
    }

    [Fact]
    public void Job_NodeIsDrained_RunsItsTaskAgainWhenTheNodeReturns()
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.GlobalBatchJob("scan"));
        _world.RunAgents();
        _world.Report(On(id, "n2").Id, TaskState.Complete);
        string stopped = On(id, "n1").Id;
        _world.SetAvailability("n1", Availability.Drain);
        _world.SetAvailability("n2", Availability.Drain);
        _world.Advance(10);
        Assert.Equal(TaskState.Shutdown, _world.Get(stopped).ObservedState());

        _world.SetAvailability("n1", Availability.Active);
        _world.SetAvailability("n2", Availability.Active);
        _world.Advance(10);
        ClusterTask again = Assert.Single(_world.Tasks(id), static t => t.IsActive());
        Assert.Equal(("n1", TaskState.Running), (again.NodeId, again.ObservedState()));
        Assert.Equal(["n2"], Completed(id));
    }

    [Fact]
    public void StartRun_TasksStillRun_ReplacesThemOnEachNode()
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.GlobalBatchJob("scan"));
        _world.RunAgents();
        _world.StartRun(id);
        _world.Advance(10);
        Assert.Equal(["n1", "n2"], _world.Tasks(id).Where(static t => t.IsActive() && t.GetRun() == 1).Select(static t => t.NodeId));
        Assert.All(_world.Tasks(id).Where(static t => t.GetRun() == 0), static t => Assert.Equal(TaskState.Shutdown, t.ObservedState()));
    }

    [Fact]
    public Task Leader_IsKilledDuringARun_NextLeaderRunsEachTaskOnce() =>
        new LeaderKills
        {
            Agents = static world => world.OnRun = static _ => TaskState.Complete,
            Before = static world => world.AddNodes(4),
            Command = static world => world.CreateService(TestSpecs.GlobalBatchJob("scan")),
        }.RunAsync(
            static (world, where) =>
            {
                List<ClusterTask> tasks = world.Tasks("svc-scan");
                Assert.True(tasks.Count == 4, $"{where}: {tasks.Count} tasks for 4 nodes");
                Assert.True(tasks.All(static t => t.ObservedState() == TaskState.Complete), $"{where}: a task has not completed");
            }
        );

    private ClusterTask On(string id, string node) => Assert.Single(_world.Tasks(id), t => t.NodeId == node);

    private IEnumerable<string> Completed(string id) =>
        _world.Tasks(id).Where(static t => t.ObservedState() == TaskState.Complete).Select(static t => t.NodeId);
}
