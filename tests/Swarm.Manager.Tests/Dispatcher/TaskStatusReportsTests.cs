// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Update = Swarm.Api.UpdateTaskStatusRequest.Types.TaskStatusUpdate;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class TaskStatusReportsTests
{
    private readonly TestState _state = new();
    private readonly DispatcherOutputs _outputs = new();
    private readonly TaskStatusReports _reports;

    public TaskStatusReportsTests()
    {
        _reports = new TaskStatusReports(new DispatcherOptions { MaxWriteItems = 3, MaxWritesInFlight = 2 }, "manager", _outputs);
        for (int i = 0; i < 10; i++)
        {
            _state.Put(TestObjects.Task($"t{i}", "n1"));
        }
    }

    [Fact]
    public void Add_NothingInFlight_IsWrittenImmediately()
    {
        Add(1, "t1", "gone");

        DispatcherOutput.Post post = Assert.Single(Posts());
        Assert.Equal("t1", TaskIds(post));
        _reports.OnPosted(post.Id, null, _state.Now);
        Assert.Equal(new MachineOutput.Respond(1, null), Assert.Single(_outputs.Take()));
    }

    [Fact]
    public void Add_WriteInFlight_WaitsForMoreReportsOrTheTimer()
    {
        Add(1, "t1");
        Add(2, "t2");
        Add(3, "t3");
        Assert.Equal(["t1"], Posts().Select(TaskIds));
        Assert.Equal(_state.Now + TimeSpan.FromMilliseconds(100), _reports.NextTimer);

        _reports.OnTimer(_reports.NextTimer!.Value);

        Assert.Equal(["t2 t3"], Posts().Select(TaskIds));
        Assert.Null(_reports.NextTimer);
    }

    [Fact]
    public void Add_FullBatches_DoNotWait()
    {
        Add(1, "t0", "t1", "t2", "t3", "t4", "t5", "t6");

        List<DispatcherOutput.Post> posts = Posts();
        Assert.Equal(["t0 t1 t2", "t3 t4 t5"], posts.Select(TaskIds));
        _reports.OnPosted(posts[0].Id, new SwarmException(SwarmErrorCode.OutcomeUnknown, "lost"), _state.Now + TimeSpan.FromSeconds(1));
        DispatcherOutput.Post last = Assert.Single(Posts());
        Assert.Equal("t6", TaskIds(last));
        _reports.OnPosted(last.Id, null, _state.Now);
        Assert.Empty(_outputs.Take());
        _reports.OnPosted(posts[1].Id, null, _state.Now);

        MachineOutput.Respond response = Assert.IsType<MachineOutput.Respond>(Assert.Single(_outputs.Take()));
        Assert.Equal((1L, SwarmErrorCode.OutcomeUnknown), (response.Request, response.Error!.Code));
    }

    [Fact]
    public void Add_TaskOfAnotherNode_IsRejectedCompletely()
    {
        _state.Put(TestObjects.Task("foreign", "n2"));

        Assert.Equal(SwarmErrorCode.PermissionDenied, Assert.Throws<SwarmException>(() => Add(1, "t1", "foreign")).Code);

        Assert.Empty(_outputs.Take());
    }

    [Fact]
    public void Add_512MiBAreWaiting_IsRejectedUntilAWriteEnds()
    {
        ClusterTask large = TestObjects.Task("large", "n1");
        large.Spec.Container.Env.Add(new string('x', 1024 * 1024));
        _state.Put(large);
        long request = 0;
        void AssertRoomFor(int reports)
        {
            for (int i = 0; i < reports; i++)
            {
                Add(++request, "large");
            }

            Assert.Equal(SwarmErrorCode.Unavailable, Assert.Throws<SwarmException>(() => Add(++request, "t1")).Code);
        }

        // The two writes in flight do not count.
        AssertRoomFor(512 + 2);
        _reports.OnPosted(Posts()[0].Id, null, _state.Now);
        AssertRoomFor(1);
        _reports.Clear(LeaderErrors.NotLeader());
        AssertRoomFor(512 + 2);
    }

    [Fact]
    public void Clear_WaitingReports_AreRejectedAndTheirResultsIgnored()
    {
        Add(1, "t1");
        Add(2, "t2");
        DispatcherOutput.Post post = Assert.Single(Posts());

        _reports.Clear(LeaderErrors.NotLeader());
        _reports.OnPosted(post.Id, null, _state.Now);

        Assert.Equal([1L, 2L], _outputs.Take().Cast<MachineOutput.Respond>().Select(response => response.Request));
        Assert.Null(_reports.NextTimer);
    }

    private static string TaskIds(DispatcherOutput.Post post) =>
        string.Join(' ', Assert.IsType<DispatcherCommand.WriteStatuses>(post.Command).Statuses.Select(status => status.TaskId));

    private void Add(long request, params string[] tasks) =>
        _reports.Add(
            request,
            "n1",
            [
                .. tasks.Select(task => new Update
                {
                    TaskId = task,
                    Status = new ClusterTaskStatus { State = TaskState.Running },
                }),
            ],
            _state.View,
            _state.Now
        );

    private List<DispatcherOutput.Post> Posts() => [.. _outputs.Take().Cast<DispatcherOutput.Post>()];
}
