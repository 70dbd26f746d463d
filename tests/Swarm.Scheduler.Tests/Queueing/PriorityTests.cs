// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Tests;

/// <summary>Waiting groups are ordered by priority, then by age.</summary>
public sealed class PriorityTests
{
    private readonly PlacementQueue _queue = new();

    [Fact]
    public void Run_ResourcesGetFree_HighestPriorityThenOldestIsFirst()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 1));
        ClusterTask holder = Make.On("a", "holder", "db", with: Make.Reserving(1));
        _queue.TaskChanged(holder, Make.Now);
        Add("young", age: 1);
        Add("low", priority: -1, age: 9);
        Add("old", age: 5);
        Add("urgent", priority: 10, age: 0);
        Assert.Empty(Run());

        var order = new List<string>();
        string current = "holder";
        while (true)
        {
            _queue.TaskRemoved(current);
            if (Run() is not [var next])
            {
                break;
            }

            order.Add(current = next);
        }

        Assert.Equal(["urgent", "old", "young", "low"], order);
    }

    [Fact]
    public void Run_OlderTaskJoinsItsGroup_TheGroupIsOlder()
    {
        Add("b1", service: "b", age: 1);
        Add("a1", service: "a", age: 2);
        Add("b2", service: "b", age: 3);
        _queue.NodeChanged(Make.Node("n"));

        Assert.Equal(["b1", "b2", "a1"], Run());
    }

    [Fact]
    public void Run_TaskWithANodeAndALowPriority_IsAfterAHighPriority()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 1));
        Add("global", priority: 1, nodeId: "a");
        Add("urgent", priority: 2);

        Assert.Equal(["urgent"], Run());
    }

    [Theory]
    [InlineData("x")]
    [InlineData("1001")]
    [InlineData("")]
    public void Run_InvalidPriority_CountsAsZero(string text)
    {
        // A manager that does not know the label accepts any value.
        Add("first", age: 1);
        Add("second", age: 2, text: text);
        Add("third", priority: 1);
        _queue.NodeChanged(Make.Node("n"));

        Assert.Equal(["third", "second", "first"], Run());
    }

    [Theory]
    [InlineData(1000, 0)]
    [InlineData(0, -1)]
    public void Run_LargeUrgentTask_IsNotOvertaken(int high, int low)
    {
        Fill("a", 2);
        Add("large", high, cpus: 2);
        Add("small", low);
        Assert.Empty(Run());

        _queue.TaskRemoved("a0");
        Assert.Empty(Run());
        Add("later", low);
        Assert.Empty(Run());
        Assert.Contains("held for a higher-priority task", _queue.ReasonFor("later")!.Text, StringComparison.Ordinal);
        _queue.TaskRemoved("later");
        _queue.TaskRemoved("a1");
        Assert.Equal(["large"], Run());
        _queue.TaskRemoved("large");
        Assert.Equal(["small"], Run());
    }

    [Theory]
    [InlineData("other", 3)]
    [InlineData("filler", 2)]
    public void Run_UrgentTaskCanNeverFit_HoldsNothing(string service, long cpus)
    {
        Fill("a", 1);
        Add("large", 1, service: service, cpus: cpus);
        Add("small");

        Assert.Equal(["small"], Run());
    }

    [Fact]
    public void Run_UrgentTask_HoldsOnlyWhatItNeeds_UntilItIsRemoved()
    {
        Fill("a", 1);
        Fill("b", 1);
        Add("large", 1, cpus: 2);
        Add("first");
        Add("second");
        Add("weightless", nodeId: "a", cpus: 0);
        Assert.Equal(["weightless", "first"], Run());

        _queue.TaskRemoved("large");
        Assert.Equal(["second"], Run());
    }

    [Fact]
    public void Run_AnotherNodeFreesUpFirst_TheHoldMoves()
    {
        Fill("a", 2);
        Fill("b", 2);
        Add("large", 1, cpus: 2);
        Add("small");
        Assert.Empty(Run());

        _queue.TaskRemoved("b0");
        Assert.Empty(Run());
        _queue.TaskRemoved("b1");
        Assert.Equal(["large"], Run());
    }

    [Fact]
    public void Run_UrgentTask_WaitsForJobsRatherThanReplicas()
    {
        Fill("a", 1);
        Fill("b", 2, TaskState.Complete);
        Add("large", 1, cpus: 2);
        Add("first");
        Add("second");
        Assert.Equal(["first"], Run());

        _queue.TaskRemoved("b0");
        Assert.Empty(Run());
    }

    private void Fill(string node, int tasks, TaskState desired = TaskState.Running)
    {
        _queue.NodeChanged(Make.Node(node, cpus: 2));
        for (int i = 0; i < tasks; i++)
        {
            ClusterTask task = Make.On(node, $"{node}{i}", "filler", with: Make.Reserving(1));
            task.DesiredState = desired;
            _queue.TaskChanged(task, Make.Now);
        }
    }

    private void Add(
        string id,
        int priority = 0,
        int age = 0,
        string? service = null,
        string nodeId = "",
        string? text = null,
        long cpus = 1
    ) => _queue.TaskChanged(Make.Pending(id, service ?? id, with: t =>
            {
                Make.Reserving(cpus)(t);
                t.NodeId = nodeId;
                t.Meta = new Meta { CreatedAt = Timestamp.FromDateTimeOffset(Make.Now - TimeSpan.FromMinutes(age)) };
                t.ServiceAnnotations = new Annotations { Labels = { [TaskSettings.PriorityLabel.Name] = text ?? $"{priority}" } };
            }), Make.Now);

    /// <summary>Returns the tasks that were placed, in order.</summary>
    private List<string> Run()
    {
        var placed = new List<string>();
        _queue.Run(Make.Now, decision =>
        {
            placed.AddRange(decision.Failure is null ? [decision.Task.Id] : []);
            _queue.TaskChanged(decision.Apply(new Timestamp()), Make.Now);
            return PlacementResult.Applied;
        });
        return placed;
    }
}
