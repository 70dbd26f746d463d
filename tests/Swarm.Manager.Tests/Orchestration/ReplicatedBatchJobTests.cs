// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class ReplicatedBatchJobTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Job_MaxConcurrent_RunsThatManyTasksUntilAllHaveCompleted()
    {
        string id = Start(completions: 5, concurrent: 2);
        for (int done = 0; done < 5; done++)
        {
            Assert.Equal(Math.Min(2, 5 - done), Active(id).Count);
            Assert.False(HasEnded(id));
            _world.Report(Active(id)[0].Id, TaskState.Complete);
            _world.RunAgents();
        }

        Assert.True(HasEnded(id));
        Assert.Equal([0UL, 1, 2, 3, 4], _world.Tasks(id).Select(static t => t.Slot));
        Assert.All(_world.Tasks(id), static t => Assert.Equal(t.Slot == 0, t.HasFirstSlot()));
        Assert.All(_world.Tasks(id), static t => Assert.Equal(TaskState.Complete, t.ObservedState()));
        Assert.All(_world.Tasks(id), static t => Assert.Equal(TaskState.Complete, t.DesiredState));
        Assert.All(_world.Tasks(id), static t => Assert.Equal(new ObjectVersion(), t.JobIteration));
        int writes = _world.Writes;
        _world.Advance(600);
        Assert.Equal(writes, _world.Writes);
    }

    [Fact]
    public void Job_CreatedWithoutTasksAndScaled_RunsAllTasks()
    {
        string id = Start(completions: 0, concurrent: 0);
        Assert.Empty(_world.Tasks(id));

        _world.UpdateService(id, static s => s.WithReplicatedJob(new ReplicatedJob { TotalCompletions = 3 }));
        _world.RunAgents();

        Assert.Equal(3, Active(id).Count);
    }

    [Fact]
    public void Job_TaskFails_IsRestartedInItsSlotAfterTheDelay()
    {
        string id = Start(completions: 2, concurrent: 2);
        ClusterTask failed = ActiveIn(id, 0);
        _world.Report(ActiveIn(id, 1).Id, TaskState.Complete);
        _world.Report(failed.Id, TaskState.Failed);
        _world.Advance(4);
        Assert.Equal((TaskState.Ready, TaskState.Ready), (ActiveIn(id, 0).DesiredState, ActiveIn(id, 0).ObservedState()));
        _world.Advance(1);

        Assert.Equal((TaskState.Complete, TaskState.Running), (ActiveIn(id, 0).DesiredState, ActiveIn(id, 0).ObservedState()));
        Assert.Equal(TaskState.Shutdown, _world.Get(failed.Id).DesiredState);
        Assert.Single(_world.Tasks(id), static t => t.Slot == 1); // The restart condition "any" does not restart completed tasks.
    }

    [Theory]
    [InlineData(Condition.None, 0UL, 1)]
    [InlineData(Condition.OnFailure, 2UL, 3)]
    [InlineData(Condition.Any, 1UL, 2)]
    public void Job_RestartsAreLimited_EndsWithoutTheFailedSlot(Condition condition, ulong attempts, int tries)
    {
        string id = Start(completions: 2, concurrent: 1, s => s.Restart(condition, delay: 1, attempts: attempts));
        for (int i = 0; i < tries; i++)
        {
            _world.Report(ActiveIn(id, 0).Id, TaskState.Failed);
            _world.Advance(2);
        }

        // The other slots still do their work.
        _world.Report(ActiveIn(id, 1).Id, TaskState.Complete);
        _world.Advance(60);
        Assert.Equal(tries, _world.Tasks(id).Count(static t => t.Slot == 0));
        Assert.Empty(Active(id));
        Assert.True(HasEnded(id));
    }

    [Fact]
    public void StartRun_TasksStillRun_StopsThemFirst()
    {
        string id = Start(completions: 3, concurrent: 2);
        _world.Report(ActiveIn(id, 0).Id, TaskState.Complete);
        _world.RunAgents();
        _world.Stops = static _ => false;
        _world.StartRun(id);
        Assert.All(_world.Tasks(id).Where(static t => t.ObservedState() == TaskState.Running), static t =>
            Assert.Equal(TaskState.Shutdown, t.DesiredState)
        );
        Assert.Empty(Active(id));

        _world.Stops = static _ => true;
        _world.RunAgents();
        Assert.Equal([0UL, 1], Active(id).Select(static t => t.Slot));
        Assert.All(Active(id), static t => Assert.Equal(1UL, t.GetRun()));
    }

    [Fact]
    public void StartRun_TasksDoNotStop_WaitsOneMinute()
    {
        string id = Start(completions: 1, concurrent: 1);
        _world.Stops = static _ => false;
        _world.StartRun(id);
        _world.Advance(59);
        Assert.Empty(Active(id));
        _world.Advance(1);
        Assert.Equal(1UL, Assert.Single(Active(id)).GetRun());
    }

    [Fact]
    public void Node_ReportsTheEndAfterItsTaskWasReplaced_DoesTheWorkOnce()
    {
        string id = Start(completions: 1, concurrent: 1);
        ClusterTask first = Assert.Single(Active(id));
        _world.TakeDown(first.NodeId);
        _world.Advance(10);
        ClusterTask second = Assert.Single(Active(id), t => t.Id != first.Id);
        Assert.NotEqual(first.NodeId, second.NodeId);

        _world.Report(first.Id, TaskState.Complete);
        _world.Advance(60);
        Assert.Equal((TaskState.Shutdown, TaskState.Shutdown), (_world.Get(second.Id).DesiredState, _world.Get(second.Id).ObservedState()));
        Assert.Equal(2, _world.Tasks(id).Count);
        Assert.True(HasEnded(id));
    }

    [Theory]
    [InlineData(null, 5)]
    [InlineData("2", 2)]
    [InlineData("7", 7)]
    public void History_ManyRuns_KeepsTheNewest(string? limit, int kept)
    {
        _world.OnRun = static _ => TaskState.Complete;
        string id = Start(completions: 2, concurrent: 2, s =>
        {
            if (limit is not null)
            {
                s.Annotations.Labels[BatchJobRuns.HistoryLabel.Name] = limit;
            }
        });
        for (int run = 1; run <= 9; run++)
        {
            _world.StartRun(id);
            _world.Advance(1);
        }

        Assert.Equal(
            Enumerable.Range(10 - kept, kept).Select(static r => (ulong)r),
            _world.Tasks(id).Select(static t => t.GetRun()).Distinct().Order()
        );
        Assert.Equal(2 * kept, _world.Tasks(id).Count);
    }

    [Fact]
    public void RemoveService_JobRuns_LeavesNothing()
    {
        string id = Start(completions: 4, concurrent: 2);
        _world.Report(ActiveIn(id, 0).Id, TaskState.Complete);
        _world.RunAgents();
        _world.RemoveService(id);
        _world.Advance(1);
        Assert.Empty(_world.Tasks(id));
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(3UL)]
    public Task Leader_IsKilledDuringARun_NextLeaderDoesEachPieceOnce(ulong concurrent) =>
        new LeaderKills
        {
            Agents = static world => world.OnRun = static _ => TaskState.Complete,
            Before = static world => world.AddNodes(3),
            Command = world => world.CreateService(TestSpecs.ReplicatedBatchJob("import", 4, concurrent)),
        }.RunAsync(
            static (world, where) =>
            {
                List<ClusterTask> tasks = world.Tasks("svc-import");
                Assert.True(tasks.Count == 4, $"{where}: {tasks.Count} tasks for 4 slots");
                Assert.True(tasks.All(static t => t.ObservedState() == TaskState.Complete), $"{where}: a task has not completed");
            }
        );

    [Fact]
    public Task Leader_IsKilledWhileARunIsReplaced_NextLeaderFinishesTheNewRun() =>
        new LeaderKills
        {
            Agents = static world => world.OnRun = static t => t.GetRun() == 0 ? TaskState.Running : TaskState.Complete,
            Before = static world =>
            {
                world.AddNodes(2);
                world.CreateService(TestSpecs.ReplicatedBatchJob("import", 3, 2));
                world.Advance(5);
            },
            Command = static world => world.StartRun("svc-import"),
            Seconds = 120,
        }.RunAsync(
            static (world, where) =>
            {
                List<ClusterTask> tasks = world.Tasks("svc-import");
                int completed = tasks.Count(static t => t.GetRun() == 1 && t.ObservedState() == TaskState.Complete);
                Assert.True(completed == 3, $"{where}: {completed} of 3 tasks have completed");
                Assert.True(tasks.All(static t => t.ObservedState().IsTerminal()), $"{where}: a task of the first run still runs");
            }
        );

    [Theory]
    [InlineData(110, false)]
    [InlineData(130, true)]
    public void NeverRestart_ApplicationRestarts_WaitsForTheRunningTask(int seconds, bool givesUp)
    {
        string id = Start(1, 1, static s => s.Restart(Condition.None));
        ClusterTask task = ActiveIn(id, 0);
        _world.Leave(task.NodeId);
        _world.RunAgents();
        _world.TakeDown(task.NodeId);

        _world.Advance(seconds);

        Assert.Equal(givesUp, HasEnded(id));
        Assert.Equal(TaskState.Running, Assert.Single(_world.Tasks(id)).ObservedState());
    }

    private string Start(ulong completions, ulong concurrent, Action<ServiceSpec>? change = null)
    {
        _world.AddNodes(3);
        string id = _world.CreateService(TestSpecs.ReplicatedBatchJob("import", completions, concurrent, change));
        _world.RunAgents();
        return id;
    }

    private bool HasEnded(string id) => ServiceCompletion.HasRunFinished(_world.Service(id), _world.View);

    private List<ClusterTask> Active(string id) => _world.Tasks(id).FindAll(static t => t.IsActive());

    private ClusterTask ActiveIn(string id, ulong slot) => Assert.Single(Active(id), t => t.Slot == slot);
}
