// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Testing.Tests;

/// <summary>Tests that the checker reports rule violations, with no false positives.</summary>
public sealed class ClusterHistoryCheckerTests : IDisposable
{
    private readonly SimulationLoop _loop = new(1);
    private readonly Mailbox _mailbox;
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;
    private readonly ClusterHistoryChecker _checker;

    public ClusterHistoryCheckerTests()
    {
        _mailbox = _loop.AddHost("manager").Create("store");
        _log = new LocalProposer(_mailbox);
        _writer = new StoreWriter(new StoreWriterOptions(), _log, [], _mailbox, 1);
        _writer.Start();
        _loop.RunUntil(() => _writer.IsLeading, TimeSpan.FromSeconds(1));

        // Two tasks in one slot, which the checker must ignore because they predate it.
        Make(Task("old-1", TaskState.Running));
        Make(Task("old-2", TaskState.Running));
        _checker = new ClusterHistoryChecker(_writer);
    }

    public void Dispose()
    {
        _checker.Dispose();
        _log.Dispose();
    }

    [Fact]
    public void Check_TaskLifecycle_IsRight()
    {
        Make(Task("task", TaskState.New, slot: 2));
        Change("task", t => t.WithNodeId("node-1").WithStatus(new ClusterTaskStatus { State = TaskState.Assigned }));
        Change("task", t => t.WithStatus(new ClusterTaskStatus { State = TaskState.Running }));
        Change("task", t => t.WithDesiredState(TaskState.Shutdown));
        Make(Task("next", TaskState.New, slot: 2));
        Change("task", t => t.WithStatus(new ClusterTaskStatus { State = TaskState.Shutdown }));

        _checker.Check();

        Assert.Equal(6, _checker.Changes);
        Assert.Equal(2, _checker.TasksCreated);
    }

    [Fact]
    public void Check_StateGoesBack_IsReported() =>
        Reports("went back from Running to Starting", () =>
            Change("old-1", t => t.WithStatus(new ClusterTaskStatus { State = TaskState.Starting }))
        );

    [Fact]
    public void Check_DesiredStateGoesBack_IsReported() => Reports("desired state went back", () =>
        {
            Change("old-1", t => t.WithDesiredState(TaskState.Shutdown));
            Change("old-1", t => t.WithDesiredState(TaskState.Running));
        });

    [Fact]
    public void Check_TaskMovesToAnotherNode_IsReported() =>
        Reports("moved from node node-1 to node-2", () => Change("old-1", t => t.WithNodeId("node-2")));

    [Fact]
    public void Check_TaskRunsOnNoNode_IsReported() => Reports("is Assigned but has no node", () =>
        {
            Make(Task("task", TaskState.New, slot: 2));
            Change("task", t => t.WithStatus(new ClusterTaskStatus { State = TaskState.Assigned }));
        });

    [Fact]
    public void Check_TwoTasksInOneSlot_IsReported() => Reports("slot 3 of service service has 2 tasks that should be running", () =>
        {
            Make(Task("task-1", TaskState.New, slot: 3));
            Make(Task("task-2", TaskState.New, slot: 3));
        });

    [Fact]
    public void Check_TaskMovesToAnotherNode_TwoTasksInOneSlotAreRight()
    {
        Make(Task("task-1", TaskState.Running, slot: 3));
        ClusterTask next = Task("task-2", TaskState.Pending, slot: 3);
        next.Annotations = new Annotations { Labels = { [RebalanceLabels.Replaces] = "task-1" } };
        Make(next);

        _checker.Check();
    }

    [Fact]
    public void Check_StartFirst_TwoTasksInOneSlotAreRight_ThreeAreReported()
    {
        ServiceSpec spec = TestWorkload.Service("web", 3, static s =>
            s.Update = new UpdateConfig { Order = UpdateConfig.Types.UpdateOrder.StartFirst }
        );
        Submit(tx => tx.Create(new Service { Id = "service", Spec = spec }));
        Make(Task("task-1", TaskState.New, slot: 3));
        Make(Task("task-2", TaskState.New, slot: 3));
        _checker.Check();

        Reports("slot 3 of service service has 3 tasks that should be running", () => Make(Task("task-3", TaskState.New, slot: 3)));
    }

    [Theory]
    [InlineData(2, "tasks reserve 4000000000 of 3000000000 CPU")]
    [InlineData(1, null)]
    public void Check_NodeWithTooManyReservations_IsReported(long cpus, string? error)
    {
        var resources = new Resources { NanoCpus = 3_000_000_000 };
        Submit(tx =>
            tx.Create(
                new Node
                {
                    Id = "node-1",
                    Description = new NodeDescription { Resources = resources },
                }
            )
        );
        ClusterTask first = Task("task-1", TaskState.Running, slot: 3);
        first.Spec.Resources = new ResourceRequirements { Reservations = new Resources { NanoCpus = cpus * 1_000_000_000 } };
        ClusterTask second = Task("task-2", TaskState.Running, slot: 4);
        second.Spec.Resources = first.Spec.Resources;
        Make(first);
        _checker.Check();

        Make(second);
        if (error is null)
        {
            _checker.Check();
        }
        else
        {
            Assert.Contains(error, Said(_checker.Check), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Check_TwoGlobalTasksOnOneNode_IsReported() => Reports("node node-1 has 2 tasks of global service service", () =>
        {
            Make(Task("task-1", TaskState.Running, slot: 0));
            Make(Task("task-2", TaskState.Running, slot: 0));
        });

    [Fact]
    public void CheckReply_AsCommitted_IsRight_OtherContentIsReported()
    {
        var made = new Service { Id = "service", Spec = TestWorkload.Service("web", 3) };
        Submit(tx => tx.Create(made));
        Service committed = _writer.Committed.Get<Service>("service")!;

        _checker.CheckResponse(committed);

        Assert.Contains(
            "content that differs",
            Said(() => _checker.CheckResponse(committed.WithSpec(TestWorkload.Service("web", 4)))),
            StringComparison.Ordinal
        );
        Meta later = committed.Meta.WithVersion(new ObjectVersion { Index = committed.Meta.Version.Index + 1 });
        Assert.Contains("never committed", Said(() => _checker.CheckResponse(committed.WithMeta(later))), StringComparison.Ordinal);
    }

    private static ClusterTask Task(string id, TaskState state, ulong slot = 1) =>
        new()
        {
            Id = id,
            ServiceId = "service",
            Slot = slot,
            NodeId = state < TaskState.Assigned ? "" : "node-1",
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = state },
            Spec = new TaskSpec(),
        };

    private static string Said(Action action) => Assert.Throws<InvalidOperationException>(action).Message;

    private void Reports(string text, Action wrong)
    {
        wrong();
        Assert.Contains(text, Said(_checker.Check), StringComparison.Ordinal);
    }

    private void Make(ClusterTask task) => Submit(tx => tx.Create(task));

    private void Change(string id, Func<ClusterTask, ClusterTask> change) => Submit(tx => tx.Update(change(tx.Get<ClusterTask>(id)!)));

    private void Submit(Action<IStoreTransaction> change) =>
        _loop.Run(_mailbox, () => _writer.SubmitAsync("test", change), TimeSpan.FromSeconds(10));
}
