// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Brokering;

/// <content>Readers that follow logs until the last selected task has terminated.</content>
public sealed partial class LogBrokerMachineTests
{
    [Fact]
    public void Follow_OnlyTaskHasEnded_GivesItsLinesAndEnds()
    {
        EndTask("t1");
        Listen(Listener, "n1");

        Subscribe(follow: true);
        Assert.False(_told[^1].Message.Options.Follow);
        Publish("n1", Line("last"), close: true);

        Assert.Equal(["last"], Texts());
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Follow_LastTaskEndsMeanwhile_EndsAfterItsLastLine()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);
        Publish("n1", Line("one"));
        string id = SubscriptionId;

        EndTask("t1");
        Assert.Equal((id, false, false), (SubscriptionId, _told[^1].Message.Close, _told[^1].Message.Options.Follow));
        Assert.Empty(_closed);
        Publish("n1", Line("two"), close: true);

        Assert.Equal(["one", "two"], Texts());
        Assert.Null(Assert.Contains(Reader, _closed));
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Follow_EndedTaskIsReplaced_GoesOn()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);
        _state.Put(TestObjects.Task("t2", "n1", TaskState.Assigned));

        EndTask("t1");

        Assert.True(Assert.Single(_told).Message.Options.Follow);
    }

    [Fact]
    public void Follow_NewServiceWithoutTasksYet_WaitsForThem()
    {
        _state.Remove<ClusterTask>("t1");
        Commit();

        Subscribe(follow: true);

        Assert.Empty(_closed);
    }

    [Fact]
    public void Follow_ServiceIsRemoved_Ends()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);
        _state.Remove<Service>("service");
        _state.Remove<ClusterTask>("t1");
        Commit();

        Publish("n1", close: true);

        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Follow_SelectedTaskEnds_EndsThoughItsServiceRuns()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true, selector: new LogSelector { TaskIds = { "t1" } });
        _state.Put(TestObjects.Task("t2", "n1", TaskState.Running));
        EndTask("t1");

        Publish("n1", close: true);

        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Follow_NodeOfTheEndedTaskIsGone_EndsWithAMessage()
    {
        Subscribe(follow: true);
        EndTask("t1");
        Assert.Empty(_closed);

        MaxPassConnect();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");
        Assert.Null(Assert.Contains(Reader, _closed));
        Assert.Null(_machine.NextTimer);
    }

    // The orchestrator sets the desired state to SHUTDOWN once it has decided not to replace the task.
    private void EndTask(string id)
    {
        ClusterTask task = TestObjects.Task(id, "n1", TaskState.Complete).WithDesiredState(TaskState.Shutdown);
        _state.Put(task.WithSpec(task.Spec.WithRestart(new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.None })));
        Commit();
    }
}
