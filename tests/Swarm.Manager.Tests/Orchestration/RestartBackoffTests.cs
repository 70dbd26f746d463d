// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>The restart delay backs off up to the service's maximum.</summary>
public sealed class RestartBackoffTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Restart_FailsAgainAndAgain_WaitsLongerEachTime()
    {
        string id = Start(maxDelay: 60);
        int[] shortest = [5, 8, 15, 30, 45, 45, 45];
        int[] longest = [5, 10, 20, 40, 60, 60, 60];
        for (int i = 0; i < shortest.Length; i++)
        {
            bool isCrashLoop = _world.MustRunIn(id, 1).IsCrashLoop(_world.Time.GetUtcNow());
            Assert.Equal(i >= RestartBackoff.CrashLoopRestarts, isCrashLoop);
            Assert.InRange(FailAndMeasure(id), shortest[i], longest[i]);
        }
    }

    [Fact]
    public void Restart_TaskWasHealthy_StartsWithTheFirstDelayAgain()
    {
        string id = Start(maxDelay: 60);
        FailAndMeasure(id);
        FailAndMeasure(id);
        FailAndMeasure(id);
        _world.Advance(TaskReplacement.HealthyTime.TotalSeconds);
        Assert.False(_world.MustRunIn(id, 1).IsCrashLoop(_world.Time.GetUtcNow()));
        Assert.Equal(5, FailAndMeasure(id));
        Assert.Equal(1, _world.MustRunIn(id, 1).GetRestarts());
    }

    [Fact]
    public void Restart_WithAnotherSpec_CountsNoEarlierFailures()
    {
        string id = Start(maxDelay: null);
        FailAndMeasure(id);
        FailAndMeasure(id);
        _world.Do(tx =>
        {
            Service service = tx.Get<Service>(id)!;
            ServiceSpec next = service.Spec.WithTask(service.Spec.Task.WithForceUpdate(1));
            var paused = new UpdateStatus { State = UpdateStatus.Types.UpdateState.RollbackPaused };
            tx.Update(service.WithSpec(next).WithUpdateStatus(paused));
        });

        _world.Report(_world.MustRunIn(id, 1).Id, TaskState.Failed);

        ClusterTask task = _world.MustRunIn(id, 1);
        Assert.Equal((1UL, 0), (task.Spec.ForceUpdate, task.GetRestarts()));
    }

    [Fact]
    public void Restart_NoMaximum_DelayStaysTheSameAndTheCrashLoopIsVisible()
    {
        string id = Start(maxDelay: null);
        for (int i = 0; i < 8; i++)
        {
            Assert.Equal(5, FailAndMeasure(id));
        }

        // The slot's history holds only 5 tasks, but the restart count is still exact.
        Assert.Equal(8, _world.MustRunIn(id, 1).GetRestarts());
    }

    [Fact]
    public void Restart_NodeIsDrained_IsNoRestartInARow()
    {
        string id = Start(maxDelay: 60);
        FailAndMeasure(id);
        FailAndMeasure(id);
        _world.SetAvailability(_world.MustRunIn(id, 1).NodeId, NodeSpec.Types.Availability.Drain);
        _world.Advance(2);
        Assert.Equal(0, Assert.Single(_world.Running(id)).GetRestarts());
    }

    [Fact]
    public void NewLeader_DelayHasGrown_WaitsOnlyTheRest()
    {
        string id = Start(maxDelay: 600);
        for (int i = 0; i < 4; i++)
        {
            FailAndMeasure(id);
        }

        _world.Report(_world.MustRunIn(id, 1).Id, TaskState.Failed);
        ClusterTask waiting = _world.MustRunIn(id, 1);
        double delay = waiting.GetRestartDelay().TotalSeconds;
        Assert.InRange(delay, 60, 80);
        _world.Advance(delay - 10);
        _world.StartNewTerm();
        _world.Advance(7);
        Assert.Equal(TaskState.Ready, _world.MustRunIn(id, 1).DesiredState);
        _world.Advance(3);
        Assert.Equal(waiting.Id, Assert.Single(_world.Running(id)).Id);
    }

    [Fact]
    public void Restart_WindowAndBackoff_CountsOnlyTheTimeBetweenDelays()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s =>
            {
                s.Restart(Condition.Any, delay: 10, attempts: 3, window: 20);
                s.Annotations.Labels[RestartBackoff.MaxDelayLabel.Name] = "300";
            }));
        _world.RunAgents();
        FailAndMeasure(id);
        FailAndMeasure(id);
        FailAndMeasure(id);

        // Every task failed immediately. Not counting the delays, all the failures fall within the window.
        _world.Report(_world.MustRunIn(id, 1).Id, TaskState.Failed);
        _world.Advance(300);
        Assert.Empty(_world.MustRun(id));
    }

    private string Start(int? maxDelay)
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, s =>
            {
                if (maxDelay is { } seconds)
                {
                    s.Annotations.Labels[RestartBackoff.MaxDelayLabel.Name] = RestartBackoff.MaxDelayLabel.Format(
                        TimeSpan.FromSeconds(seconds)
                    );
                }
            }));
        _world.RunAgents();
        return id;
    }

    // Returns the number of seconds until a new task runs.
    private int FailAndMeasure(string id)
    {
        _world.Report(_world.MustRunIn(id, 1).Id, TaskState.Failed);
        int seconds = 0;
        for (_world.RunAgents(); _world.Running(id).Count == 0; seconds++)
        {
            Assert.True(seconds < 1000, "the task is not restarted");
            _world.Advance(1);
        }

        return seconds;
    }
}
