// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class PartsTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void TaskFactory_Service_SharesItsSpecs()
    {
        ServiceSpec spec = TestSpecs.Replicated("web", 1, static s => s.Endpoint = new EndpointSpec());
        var service = new Service
        {
            Id = "s",
            Spec = spec,
            SpecVersion = new ObjectVersion { Index = 7 },
        };
        var driver = new Driver { Name = "journald" };
        var cluster = new Cluster { Spec = new ClusterSpec { TaskDefaults = new TaskDefaults { LogDriver = driver } } };
        Timestamp now = Start.ToTimestamp();

        ClusterTask task = TaskFactory.Create("t", service, cluster, 3, "", TaskState.Ready, now);
        Assert.Same(spec.Task, task.Spec);
        Assert.Same(spec.Annotations, task.ServiceAnnotations);
        Assert.Same(spec.Endpoint, task.Endpoint.Spec);
        Assert.Same(driver, task.LogDriver);
        Assert.Equal(("t", "s", 3UL, "", 7UL), (task.Id, task.ServiceId, task.Slot, task.NodeId, task.SpecVersion.Index));
        Assert.Equal(
            (TaskState.New, "created", now, TaskState.Ready),
            (task.Status.State, task.Status.Message, task.Status.Timestamp, task.DesiredState)
        );
    }

    [Fact]
    public void TaskFactory_NewTasks_ShareEmptyCollectionsUntilOneChanges()
    {
        var service = new Service { Id = "s", Spec = TestSpecs.Replicated("web", 2) };
        ClusterTask first = TaskFactory.Create("t1", service, null, 1, "", TaskState.Running, new Timestamp());
        ClusterTask second = TaskFactory.Create("t2", service, null, 2, "", TaskState.Running, new Timestamp());
        Assert.Same(first.Networks, second.Networks);
        Assert.Same(first.Endpoint, second.Endpoint);
        Assert.Equal(("t1", 1UL, "t2", 2UL), (first.Id, first.Slot, second.Id, second.Slot));

        ClusterTask changed = first.WithNetworks([new NetworkAttachment()]).WithEndpoint(first.Endpoint.WithPorts([new PortConfig()]));

        Assert.Single(changed.Networks);
        Assert.Single(changed.Endpoint.Ports);
        Assert.Empty(second.Networks);
        Assert.Empty(second.Endpoint.Ports);
    }

    [Fact]
    public void TaskFactory_OwnLogDriverOrNoCluster_TakesWhatThereIs()
    {
        var own = new Driver { Name = "own" };
        ServiceSpec spec = TestSpecs.Global("web", s => s.Task.LogDriver = own);
        var service = new Service { Id = "s", Spec = spec };
        Assert.Same(own, TaskFactory.Create("t", service, new Cluster(), 0, "n", TaskState.Running, new Timestamp()).LogDriver);
        spec = TestSpecs.Global("web");
        Assert.Null(TaskFactory.Create("t", new Service { Spec = spec }, null, 0, "n", TaskState.Running, new Timestamp()).LogDriver);
    }

    [Fact]
    public void ScaleDownOrder_Slots_IdleFirstThenFullestNodesThenHigh()
    {
        // Node a has slots 1, 2 and 5 (idle). Node b has 3 (idle) and 6. Slot 4 has no node.
        KeyValuePair<SlotKey, SlotInfo>[] slots =
        [
            Slot(1, "a", true),
            Slot(2, "a", true),
            Slot(3, "b", false),
            Slot(4, "", false),
            Slot(5, "a", false),
            Slot(6, "b", true),
        ];
        Assert.Equal([4UL, 5, 3, 2, 6, 1], ScaleDownOrder.Choose(slots, 6).Select(static k => k.Slot));
        Assert.Equal([4UL, 5], ScaleDownOrder.Choose(slots, 2).Select(static k => k.Slot));
        Assert.Empty(ScaleDownOrder.Choose(slots, 0));
        Assert.Equal(3UL, ScaleDownOrder.Choose(slots[..3], 1)[0].Slot);
    }

    [Fact]
    public void WorkQueue_ItemsTwice_WaitOnceAndInOrder()
    {
        var queue = new WorkQueue<string>();
        queue.Add("a");
        queue.Add("b");
        queue.Add("a");
        Assert.Equal(2, queue.Count);
        queue.Rotate();
        Assert.True(queue.TryTake(out string? first));
        Assert.Equal("b", first);
        queue.Add("b");
        Assert.True(queue.TryPeek(out first));
        Assert.Equal("a", first);
    }

    [Fact]
    public void TimerQueue_SetAgain_KeepsOneTimeForEach()
    {
        var queue = new TimerQueue<int>();
        queue.Set(1, Start.AddSeconds(5));
        queue.Set(2, Start.AddSeconds(3));
        queue.Set(1, Start.AddSeconds(1));
        queue.Set(3, Start.AddSeconds(2));
        queue.Set(3, null);
        Assert.Equal(Start.AddSeconds(1), queue.Next);
        Assert.False(queue.TryTakeDue(Start, out _));
        Assert.True(queue.TryTakeDue(Start.AddSeconds(9), out int item));
        Assert.Equal(1, item);
        Assert.True(queue.TryTakeDue(Start.AddSeconds(9), out item));
        Assert.Equal(2, item);
        Assert.Null(queue.Next);
    }

    [Fact]
    public void Times_SumBeyondTheEndOfTime_IsHeldThere()
    {
        Assert.Equal(DateTimeOffset.MaxValue, Start.After(TimeSpan.MaxValue));
        Assert.Equal(Start.AddSeconds(1), Start.After(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Options_OutOfRange_AreRejectedWithTheirName()
    {
        AssertRejected("OldTaskStopTimeout", new() { OldTaskStopTimeout = TimeSpan.FromSeconds(-1) });
        AssertRejected("UpdateStartTimeout", new() { UpdateStartTimeout = TimeSpan.Zero });
        AssertRejected("MaxServiceRevisions", new() { MaxServiceRevisions = 1 });
        Assert.Equal(
            [
                "other-cluster",
                "task-capacity",
                "data-locations",
                "service-removal",
                "node-removal",
                "versions",
                "batch-job-schedule",
                "drain",
                "replicated",
                "global",
                "replicated-job",
                "global-job",
                "constraint-enforcer",
                "rebalancing",
                "default-networks",
                "allocator",
                "scheduler",
                "volumes",
                "reaper",
                "service-history",
                "blacklist",
                "unused-nodes",
            ],
            OrchestrationControllers.Default().Select(static make => make().Name)
        );
    }

    private static void AssertRejected(string name, OrchestrationOptions options) =>
        Assert.Contains(
            name,
            Assert.Throws<ArgumentException>(() => OrchestrationControllers.Default(options)).Message,
            StringComparison.Ordinal
        );

    private static KeyValuePair<SlotKey, SlotInfo> Slot(ulong slot, string node, bool running) =>
        new(SlotKey.Numbered(slot), new SlotInfo(SlotState.Active, node, running));
}
