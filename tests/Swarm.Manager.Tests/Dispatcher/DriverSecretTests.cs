// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests secrets whose data comes from a driver.</summary>
public sealed class DriverSecretTests
{
    private readonly DispatcherHarness _h = new();

    public DriverSecretTests()
    {
        _h.State.Put(TestObjects.Node("n1"));
        Secret secret = TestObjects.Secret("s1", size: 0);
        _h.State.Put(secret.WithSpec(secret.Spec.WithDriver(new Driver { Name = "vault" })));
    }

    [Fact]
    public void Task_WaitsForTheDriver_AndGetsItsOwnData()
    {
        Open();
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        DispatcherOutput.RequestSecret request = Assert.Single(_h.SecretRequests);
        Assert.Equal(("vault", "t1"), (request.Secret.Driver.Name, request.Task.Id));
        Assert.Empty(Changes());
        _h.Provide(request, "password");
        _h.Advance(TimeSpan.FromSeconds(1));

        AssignmentChange[] changes = Changes();
        Assert.Equal(2, changes.Length);
        Secret sent = changes[0].Assignment.Secret;
        Assert.Equal(("s1.t1", "password", true), (sent.Id, sent.Spec.Data.ToStringUtf8(), sent.Internal));
        Assert.Equal("t1", changes[1].Assignment.Task.Id);
    }

    [Fact]
    public void TaskOfAJob_WaitsForTheDriver()
    {
        Open();
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1").WithDesiredState(TaskState.Complete));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Empty(Changes());
        _h.Provide(_h.SecretRequests[0], "password");
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(["s1.t1", "t1"], Changes().Select(static c => c.Assignment.Secret?.Id ?? c.Assignment.Task.Id));
    }

    [Fact]
    public void TwoTasks_WithTheSameSecret_GetDifferentData()
    {
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        _h.State.Put(TestObjects.Task("t2", "n1", TaskState.Assigned, "s1"));
        Open();

        foreach (DispatcherOutput.RequestSecret request in _h.SecretRequests.ToArray())
        {
            _h.Provide(request, "for " + request.Task.Id);
        }

        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(
            [("s1.t1", "for t1"), ("s1.t2", "for t2")],
            Changes()
                .Select(static c => c.Assignment.Secret)
                .OfType<Secret>()
                .Select(static s => (s.Id, s.Spec.Data.ToStringUtf8()))
                .Order()
        );
    }

    [Fact]
    public void Driver_Fails_RejectsTheTaskWithTheReason()
    {
        Open();
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        _h.Provide(_h.SecretRequests[0], "", "the vault is locked");

        ClusterTaskStatus status = _h.State.Get<ClusterTask>("t1")!.Status;
        Assert.Equal((TaskState.Rejected, "secret s1 from driver vault: the vault is locked"), (status.State, status.Err));
    }

    [Fact]
    public void Driver_ReturnsNoData_RejectsTheTask()
    {
        Open();
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        _h.Provide(_h.SecretRequests[0], "");

        Assert.Contains("returned 0 bytes", _h.State.Get<ClusterTask>("t1")!.Status.Err, StringComparison.Ordinal);
    }

    [Fact]
    public void RunningTask_UnderANewLeader_ContinuesAndTheRequestIsRepeated()
    {
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Running, "s1"));
        Open();
        Assert.Equal("t1", Assert.Single(Changes()).Assignment.Task.Id);

        _h.Provide(_h.SecretRequests[0], "", "the vault is locked");
        Assert.Equal(TaskState.Running, _h.State.Get<ClusterTask>("t1")!.Status.State);
        _h.Advance(DispatcherOptions.SecretRetryDelay);
        _h.Provide(_h.SecretRequests[1], "password");
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("s1.t1", Changes()[^1].Assignment.Secret.Id);
    }

    [Fact]
    public void RunningTask_WhoseReportTheLastLeaderLost_ContinuesWithoutTheDriver()
    {
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        string session = Open();
        Assert.Equal(["t1 Assigned"], Sent());

        _h.Provide(_h.SecretRequests[0], "", "the vault is locked");
        Assert.Equal(TaskState.Assigned, _h.State.Get<ClusterTask>("t1")!.Status.State);
        _h.Report(1, "n1", session, ("t1", new ClusterTaskStatus { State = TaskState.Running }));
        _h.Advance(DispatcherOptions.SecretRetryDelay);
        _h.Provide(_h.SecretRequests[1], "", "the vault is locked");

        Assert.Equal(TaskState.Running, _h.State.Get<ClusterTask>("t1")!.Status.State);
        Assert.Equal(["t1 Assigned", "t1 Running"], Sent());
    }

    [Fact]
    public void NewTask_InTheFirstMessage_StartsWhenTheDriverResponds()
    {
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        string session = Open();
        _h.Report(1, "n1", session, ("t1", new ClusterTaskStatus { State = TaskState.Accepted }));
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(["t1 Assigned"], Sent());

        _h.OpenAssignments("n1", session);
        Assert.Equal(["t1 Assigned", "t1 Assigned"], Sent());
        _h.Provide(_h.SecretRequests[0], "password");
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(["t1 Assigned", "t1 Assigned", "s1.t1", "t1 Running"], Sent());
    }

    [Theory]
    [InlineData(TaskState.Assigned)]
    [InlineData(TaskState.Accepted)]
    public void NewTask_InTheFirstMessage_IsRejectedOnlyAfterItsNodeReportedIt(TaskState reported)
    {
        _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        string session = Open();
        _h.Provide(_h.SecretRequests[0], "", "the vault is locked");
        _h.Report(1, "n1", session, ("t1", new ClusterTaskStatus { State = reported }));
        Assert.Equal(reported, _h.State.Get<ClusterTask>("t1")!.Status.State);

        _h.Advance(DispatcherOptions.SecretRetryDelay);
        _h.Provide(_h.SecretRequests[1], "", "the vault is locked");
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(TaskState.Rejected, _h.State.Get<ClusterTask>("t1")!.Status.State);
        Assert.Equal(["t1 Assigned"], Sent());
    }

    [Fact]
    public void Task_ThatMustStopBeforeTheDriverResponds_IsSentToItsNode()
    {
        Open();
        ClusterTask task = _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        _h.State.Put(task.WithDesiredState(TaskState.Shutdown));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(TaskState.Shutdown, Assert.Single(Changes()).Assignment.Task.DesiredState);
    }

    [Fact]
    public void Task_Ends_ItsDataIsRemovedFromTheNode()
    {
        ClusterTask task = _h.State.Put(TestObjects.Task("t1", "n1", TaskState.Assigned, "s1"));
        Open();
        _h.Provide(_h.SecretRequests[0], "password");
        _h.Advance(TimeSpan.FromSeconds(1));

        _h.State.Put(task.WithState(TaskState.Failed));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        AssignmentChange last = Changes()[^1];
        Assert.Equal((AssignmentChange.Types.AssignmentAction.Remove, "s1.t1"), (last.Action, last.Assignment.Secret.Id));
    }

    [Fact]
    public void ManyTasks_AreRequestedInTurn()
    {
        int limit = DispatcherOptions.MaxSecretRequests;
        for (int i = 0; i < limit + 3; i++)
        {
            _h.State.Put(TestObjects.Task($"t{i:00}", "n1", TaskState.Assigned, "s1"));
        }

        Open();
        Assert.Equal(limit, _h.SecretRequests.Count);
        _h.Provide(_h.SecretRequests[0], "password");

        Assert.Equal(limit + 1, _h.SecretRequests.Count);
    }

    private string Open()
    {
        _h.Lead();
        string session = _h.Register("n1");
        _h.OpenAssignments("n1", session);
        return session;
    }

    private IEnumerable<string> Sent() =>
        Changes().Select(static c => c.Assignment.Task is { } task ? $"{task.Id} {task.DesiredState}" : c.Assignment.Secret.Id);

    private AssignmentChange[] Changes() => [.. _h.Assignments.SelectMany(static sent => sent.Message.Changes)];
}
