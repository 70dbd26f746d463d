// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Agent.Statuses;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Agent.Tests.Statuses;

public sealed class StatusReporterMachineTests
{
    private readonly StatusReporterMachine _machine = new(3);

    [Fact]
    public void TryTakeBatch_ManyStatuses_GoTogetherUpToTheBound()
    {
        _machine.SessionOpened();
        Set("d", "a", "c", "b");
        Assert.Equal(["d", "a", "c"], Take());
        Assert.Null(_machine.TryTakeBatch());
        _machine.BatchAcknowledged();
        Assert.Equal(["b"], Take());
        Assert.False(_machine.IsAllReported);
        _machine.BatchAcknowledged();
        Assert.True(_machine.IsAllReported);
    }

    [Fact]
    public void TryTakeBatch_NoSession_IsNothing()
    {
        Set("a");
        Assert.Null(_machine.TryTakeBatch());
        _machine.SessionOpened();
        Assert.Equal(["a"], Take());
    }

    [Fact]
    public void Set_Twice_OnlyTheLatestIsReported()
    {
        _machine.SessionOpened();
        var latest = new ClusterTaskStatus { State = TaskState.Running };
        _machine.Set("a", new ClusterTaskStatus { State = TaskState.Starting });
        _machine.Set("a", latest);
        Assert.Same(latest, Assert.Single(_machine.TryTakeBatch()!).Status);
    }

    [Fact]
    public void SessionOpened_Again_ReportsAllExceptRemovedTasks()
    {
        _machine.SessionOpened();
        Set("a", "b");
        Take();
        _machine.BatchAcknowledged();
        _machine.Remove("a");
        _machine.SessionLost();
        Assert.Null(_machine.TryTakeBatch());
        _machine.SessionOpened();
        Assert.Equal(["b"], Take());
    }

    [Fact]
    public void BatchFailed_Statuses_WaitAgainUnlessTheyChangedOrWentAway()
    {
        _machine.SessionOpened();
        Set("a", "b", "c");
        Take();
        var newer = new ClusterTaskStatus { State = TaskState.Failed };
        _machine.Set("b", newer);
        _machine.Remove("c");
        _machine.BatchFailed();
        var batch = _machine.TryTakeBatch()!;
        Assert.Equal(["a", "b"], batch.Select(static item => item.TaskId).Order());
        Assert.Same(newer, batch.Single(static item => item.TaskId == "b").Status);
    }

    [Fact]
    public void BatchRejected_OneBadStatus_DoesNotHoldUpTheOthers()
    {
        _machine.SessionOpened();
        Set("a", "bad", "c");
        Take();
        Assert.Null(_machine.BatchRejected());
        Set("d");
        Assert.Equal(["a"], Take());
        _machine.BatchAcknowledged();
        Assert.Equal(["bad"], Take());
        Assert.Equal("bad", _machine.BatchRejected());
        Assert.Equal(["c"], Take());
        _machine.BatchAcknowledged();
        Assert.Equal(["d"], Take());
    }

    [Fact]
    public void TryTakeBatch_BigStatuses_StaysBelowTheSizeOfAMessage()
    {
        _machine.SessionOpened();
        _machine.Set("a", new ClusterTaskStatus { Err = new string('x', 700_000) });
        _machine.Set("b", new ClusterTaskStatus { Err = new string('x', 700_000) });
        Assert.Equal(["a"], Take());
    }

    [Fact]
    public void AnyHistory_EveryLatestStatusIsAcknowledgedInTheEnd()
    {
        Gen.Select(Gen.Int[0, 6], Gen.Int[0, 5])
            .Array[0, 60]
            .Seeded()
            .Sample(steps =>
            {
                var machine = new StatusReporterMachine(2);
                Dictionary<string, ClusterTaskStatus> latest = [],
                    acknowledged = [];
                IReadOnlyList<(string TaskId, ClusterTaskStatus Status)>? batch = null;
                foreach ((int what, int id) in steps)
                {
                    switch (what)
                    {
                        case 0 or 1:
                            machine.Set($"{id}", latest[$"{id}"] = new ClusterTaskStatus());
                            break;
                        case 2:
                            machine.Remove($"{id}");
                            latest.Remove($"{id}");
                            break;
                        case 3:
                            machine.SessionLost();
                            batch = null;
                            break;
                        case 4:
                            machine.SessionLost();
                            machine.SessionOpened();
                            batch = null;
                            acknowledged = [];
                            break;
                        case 5 when batch is not null:
                            machine.BatchFailed();
                            batch = null;
                            break;
                        default:
                            batch = machine.TryTakeBatch() ?? batch;
                            break;
                    }
                }

                machine.SessionLost();
                machine.SessionOpened();
                acknowledged = [];
                while (machine.TryTakeBatch() is { } last)
                {
                    Assert.InRange(last.Count, 1, 2);
                    foreach ((string id, ClusterTaskStatus status) in last)
                    {
                        acknowledged[id] = status;
                    }

                    machine.BatchAcknowledged();
                }

                Assert.True(machine.IsAllReported);
                Assert.Equal(latest.Count, acknowledged.Count);
                Assert.All(latest, pair => Assert.Same(pair.Value, acknowledged[pair.Key]));
            });
    }

    private void Set(params string[] ids)
    {
        foreach (string id in ids)
        {
            _machine.Set(id, new ClusterTaskStatus { State = TaskState.Running });
        }
    }

    private IEnumerable<string> Take() => _machine.TryTakeBatch()!.Select(static item => item.TaskId);
}
