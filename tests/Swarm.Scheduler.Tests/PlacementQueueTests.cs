// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

public sealed class PlacementQueueTests
{
    private readonly PlacementQueue _queue = new(new PlacementOptions { RefreshesPerRun = 2 });
    private readonly List<string> _log = [];

    [Fact]
    public void Run_RejectedTask_IsToldOnceAndTriedAgainWhenRoomIsMade()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 2));
        Change(Make.On("a", "old", "db", with: Make.Reserving(2)));
        Change(Make.Pending("t", with: Make.Reserving(1)));

        Assert.Equal(["t: no suitable node (insufficient resources on 1 node)"], Run());
        Assert.Equal(PlacementReason.InsufficientResources, _queue.ReasonFor("t")?.Counts[0].Reason);
        Assert.Empty(Run());
        _queue.TaskRemoved("old");
        Assert.Equal(["t -> a"], Run());
        Assert.Equal(0, _queue.PendingTasks);
        Assert.Equal(1, Assert.Single(_queue.Nodes.Nodes).FreeNanoCpus);
    }

    [Theory]
    [InlineData(TaskState.Rejected, "python", "t -> b")]
    [InlineData(TaskState.Rejected, "node", "t -> a")]
    [InlineData(TaskState.Failed, "python", "t -> a")]
    public void Run_StandaloneTask_AvoidsOnlyNodesThatRejectedItsImage(TaskState state, string image, string expected)
    {
        _queue.NodeChanged(Make.Node("a"));
        _queue.NodeChanged(Make.Node("b"));
        Change(Make.On("b", "busy"));
        for (int i = 0; i < 5; i++)
        {
            Change(Make.On("a", $"old{i}", "", with: Standalone(image)));
            Change(Make.On("a", $"old{i}", "", state, with: Standalone(image)));
        }

        Change(Make.Pending("t", "", with: Standalone("python")));

        Assert.Equal([expected], Run());

        static Action<ClusterTask> Standalone(string name) =>
            task =>
            {
                task.ServiceAnnotations = new Annotations();
                task.Spec.Container = new ContainerSpec { Image = name };
            };
    }

    [Fact]
    public void Run_LargeGroup_GetsTheSameNodesAsInOneStep()
    {
        const int tasks = 2500;
        var nodes = new NodeSet(new PlacementOptions());
        foreach (Node node in Enumerable.Range(0, 7).Select(static i => Make.Node("n" + i)))
        {
            _queue.NodeChanged(node);
            nodes.AddOrUpdateNode(node);
        }

        ClusterTask[] pending = [.. Enumerable.Range(1, tasks).Select(static i => Make.Pending($"t{i}", slot: (ulong)i))];
        Array.ForEach(pending, t => _queue.TaskChanged(t, Make.Now));
        var placed = new List<(string, string)>();
        Assert.False(_queue.Run(Make.Now, d =>
            {
                placed.Add((d.Task.Id, d.NodeId));
                return PlacementResult.Applied;
            }));

        Assert.Equal(new TaskPlacer(nodes).Place(pending, Make.Now).Select(static d => (d.Task.Id, d.NodeId)), placed);
        Assert.Equal(0, _queue.PendingTasks);
    }

    [Fact]
    public void Run_ChangeThatCannotHelp_TriesNothing()
    {
        var filter = new CountingFilter();
        var queue = new PlacementQueue(new PlacementOptions { Plugins = [filter, .. PlacementPlugins.Default] });
        for (int i = 0; i < 10; i++)
        {
            queue.NodeChanged(Make.Node("n" + i));
        }

        queue.TaskChanged(Make.On("n1", "old", "db"), Make.Now);
        queue.TaskChanged(Make.Pending("t", with: Make.Constrained("node.role==manager")), Make.Now);
        queue.Run(Make.Now, _ => PlacementResult.Applied);
        Assert.Equal(10, filter.Checks);

        queue.TaskRemoved("old");
        queue.NodeChanged(Make.Node("n1"));
        queue.Run(Make.Now, _ => PlacementResult.Applied);
        Assert.Equal(10, filter.Checks);

        queue.NodeChanged(Make.Node("n1", with: n => n.Role = NodeRole.Manager));
        var placed = new List<string>();
        queue.Run(Make.Now, d =>
        {
            placed.Add(d.NodeId);
            return PlacementResult.Applied;
        });
        Assert.Equal(["n1"], placed);
    }

    [Fact]
    public void Run_NodeRejectedForAnotherReasonMeanwhile_StillHelpsWhenThatOneGoes()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 2));
        Change(Make.On("a", "first"));
        Change(Make.Pending("t", version: 2, with: t =>
            {
                Make.Reserving(2)(t);
                t.Spec.Placement.MaxReplicas = 1;
            }));
        Assert.Equal(["t: no suitable node (max replicas per node limit exceed on 1 node)"], Run());

        // Another task holds the required resources. It is asked to stop, and does so later.
        Change(Make.On("a", "other", "db", with: Make.Reserving(1)));
        ClusterTask stopping = Make.On("a", "other", "db", with: Make.Reserving(1));
        stopping.DesiredState = TaskState.Shutdown;
        Change(stopping);
        Assert.Empty(Run());
        _queue.TaskRemoved("first");
        Assert.Empty(Run());
        _queue.TaskRemoved("other");
        Assert.Equal(["t -> a"], Run());
    }

    [Fact]
    public void Run_NodesChangeButCannotHelp_RefreshesExplanationsFewAtATime()
    {
        for (int i = 0; i < 5; i++)
        {
            Change(Make.Pending("t" + i, "s" + i, with: Make.Constrained("node.role==manager")));
        }

        Assert.Equal(5, Run().Count());
        _queue.NodeChanged(Make.Node("a"));

        Assert.Equal([2, 2, 1, 0], Enumerable.Range(0, 4).Select(_ => Run().Count()));
        Assert.Equal("no suitable node (scheduling constraints not satisfied on 1 node)", _queue.ReasonFor("t4")?.Text);
    }

    [Fact]
    public void Run_NodeRemoved_RefreshesExplanations()
    {
        _queue.NodeChanged(Make.Node("a"));
        Change(Make.Pending("t", with: Make.Constrained("node.role==manager")));
        Run();
        _queue.NodeRemoved("a");

        Assert.Equal(["t: no suitable node"], Run());
    }

    [Fact]
    public void Run_TasksWithNodes_ComeFirstAndAreOnlyChecked()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 1));
        Change(Make.Pending("t", with: Make.Reserving(1)));
        Change(Make.On("a", "g", "global", TaskState.Pending, Make.Reserving(1)));

        Assert.Equal(["g -> a", "t: no suitable node (insufficient resources on 1 node)"], Run());
    }

    [Fact]
    public void Run_TaskWhoseNodeIsFull_WaitsForThatNode()
    {
        _queue.NodeChanged(Make.Node("a", cpus: 1));
        _queue.NodeChanged(Make.Node("b", cpus: 5));
        Change(Make.On("a", "old", "db", with: Make.Reserving(1)));
        Change(Make.On("a", "g", "global", TaskState.Pending, Make.Reserving(1)));

        Assert.Equal(["g: no suitable node (insufficient resources on 1 node)"], Run());
        _queue.NodeChanged(Make.Node("b", cpus: 9));
        Assert.Empty(Run());
        Change(Make.On("a", "old", "db", TaskState.Complete, Make.Reserving(1)));
        Assert.Equal(["g -> a"], Run());
    }

    [Fact]
    public void Run_TaskNoLongerWanted_IsLeftAlone()
    {
        Change(Make.Pending("a"));
        Change(Make.Pending("b", "other"));
        Change(Make.Pending("c"));
        Change(Make.Pending("a", with: t => t.DesiredState = TaskState.Shutdown));
        _queue.TaskRemoved("b");
        _queue.NodeChanged(Make.Node("n"));

        Assert.Equal(1, _queue.PendingTasks);
        Assert.Equal(["c -> n"], Run());
    }

    [Fact]
    public void Run_NewTask_IsNotPlacedBeforeItIsPending()
    {
        _queue.NodeChanged(Make.Node("n"));
        Change(Make.Pending("a", with: t => t.Status.State = TaskState.New));
        Assert.Empty(Run());
        Change(Make.Pending("a"));
        Assert.Equal(["a -> n"], Run());
    }

    [Fact]
    public void Run_Stopped_GoesOnWhereItStopped()
    {
        _queue.NodeChanged(Make.Node("n", cpus: 2));
        for (int i = 1; i <= 4; i++)
        {
            Change(Make.Pending("t" + i, slot: (ulong)i, with: Make.Reserving(1)));
        }

        const string Full = ": no suitable node (insufficient resources on 1 node)";
        Assert.Equal(["t1 -> n"], Run(budget: 1));
        Assert.Equal(["t2 -> n", "t3" + Full], Run(budget: 2));
        Assert.Equal(["t4" + Full], Run(budget: 2));
        Assert.Empty(Run());
    }

    [Fact]
    public void Run_ChangesToldLater_MakeNoDifference()
    {
        _queue.NodeChanged(Make.Node("n", cpus: 2));
        Change(Make.Pending("a", slot: 1, with: Make.Reserving(1)));
        Change(Make.Pending("b", slot: 2, with: Make.Reserving(1)));
        var written = new List<ClusterTask>();
        _queue.Run(Make.Now, d =>
        {
            written.Add(d.Apply(new Timestamp()));
            return PlacementResult.Applied;
        });
        Assert.Equal(0, Assert.Single(_queue.Nodes.Nodes).FreeNanoCpus);
        written.ForEach(Change);

        Assert.Equal(0, Assert.Single(_queue.Nodes.Nodes).FreeNanoCpus);
        Assert.Equal(2, Assert.Single(_queue.Nodes.Nodes).ActiveTasks);
        Assert.Equal(0, _queue.PendingTasks);
        Assert.Empty(Run());
    }

    [Fact]
    public void Run_CommitThrows_NothingIsBookedAndTheTaskGoesOnWaiting()
    {
        _queue.NodeChanged(Make.Node("n"));
        Change(Make.Pending("t"));

        Assert.Throws<InvalidOperationException>(() => _queue.Run(Make.Now, _ => throw new InvalidOperationException()));
        Assert.Equal(["t -> n"], Run());
    }

    [Fact]
    public void Run_ReasonThatTheTaskCarriesAlready_IsNotToldAgain()
    {
        Change(Make.Pending("t", with: t => t.Status.Err = "no suitable node"));
        Assert.Empty(Run());
        Assert.Equal("no suitable node", _queue.ReasonFor("t")?.Text);
    }

    [Theory]
    [InlineData("FailureThreshold")]
    [InlineData("FailureWindow")]
    [InlineData("MaxRememberedFailures")]
    [InlineData("RefreshesPerRun")]
    [InlineData("MaxScoredNodes")]
    public void Options_OutOfRange_AreRejectedByName(string name)
    {
        var options = new PlacementOptions();
        PropertyInfo property = typeof(PlacementOptions).GetProperty(
            name,
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic
        )!;
        property.SetValue(options, property.PropertyType == typeof(int) ? 0 : TimeSpan.Zero);

        Assert.Contains(name, Assert.Throws<ArgumentException>(() => new PlacementQueue(options)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Run_TaskThatCannotBeWorkedOn_IsLeftOutUntilItChangesAndOthersArePlaced()
    {
        string defect = "a-bad";
        var left = new List<string>();
        var placed = new List<string>();
        var filter = new CountingFilter { OnTask = task => Throw(task.Id == defect) };
        var queue = new PlacementQueue(new PlacementOptions { Plugins = [filter, .. PlacementPlugins.Default] });
        queue.NodeChanged(Make.Node("n1"));
        queue.TaskChanged(Make.Pending("a-bad", "one"), Make.Now);
        queue.TaskChanged(Make.Pending("b-good", "two"), Make.Now);
        Assert.Throws<InvalidOperationException>(() => queue.Run(Make.Now, Take));

        Assert.False(queue.Run(Make.Now, Take, LeaveOut));
        Assert.False(queue.Run(Make.Now, Take, LeaveOut));
        Assert.Equal(["a-bad"], left);
        Assert.Equal(["b-good"], placed);

        defect = "";
        queue.TaskChanged(Make.Pending("a-bad", "one"), Make.Now);
        Assert.False(queue.Run(Make.Now, Take, LeaveOut));
        Assert.Equal(["b-good", "a-bad"], placed);

        static void Throw(bool now)
        {
            if (now)
            {
                throw new InvalidOperationException("a defect");
            }
        }

        PlacementResult Take(PlacementDecision decision)
        {
            placed.Add(decision.Task.Id);
            return PlacementResult.Applied;
        }

        bool LeaveOut(ClusterTask task, Exception error)
        {
            left.Add(task.Id);
            return error is InvalidOperationException;
        }
    }

    [Theory]
    [InlineData("node.labels.zone=a")]
    [InlineData("node.labels.zone==")]
    [InlineData("")]
    public void Run_ConstraintWithSyntaxError_NamesIt(string constraint)
    {
        _queue.NodeChanged(Make.Node("a"));
        Change(Make.Pending("t", with: Make.Constrained("node.id==a", constraint)));

        Assert.Contains(
            $"scheduling constraints not satisfied on 1 node: invalid constraint \"{constraint}\"",
            Assert.Single(Run()),
            StringComparison.Ordinal
        );
        Assert.Equal("constraint-not-met=1", _queue.ReasonFor("t")?.Code);
    }

    [Fact]
    public void Run_ConstraintWithUnknownKey_KeepsSwarmKitsMessage()
    {
        _queue.NodeChanged(Make.Node("a"));
        Change(Make.Pending("t", with: Make.Constrained("zone==a")));

        Assert.Equal(["t: no suitable node (scheduling constraints not satisfied on 1 node)"], Run());
    }

    [Fact]
    public void Run_NodeWithoutDescription_SaysThatItIsMissing()
    {
        _queue.NodeChanged(Make.Node("a", with: static node => node.Description = null));
        Change(Make.Pending("t", with: Make.Reserving(1)));

        Assert.Contains("1 node has not reported its description", Assert.Single(Run()), StringComparison.Ordinal);
    }

    [Fact]
    public void Run_PluginsReplaced_IgnoresResourcesAndConstraints()
    {
        var queue = new PlacementQueue(new PlacementOptions { Plugins = [new CountingFilter()] });
        queue.NodeChanged(Make.Node("a", cpus: 1));
        queue.TaskChanged(Make.Pending("t", with: Make.Reserving(64) + Make.Constrained("node.id==b")), Make.Now);
        string? nodeId = null;

        queue.Run(Make.Now, decision =>
        {
            nodeId = decision.NodeId;
            return PlacementResult.Applied;
        });

        Assert.Equal("a", nodeId);
    }

    [Fact]
    public void NodeChanged_NodeWithoutId_IsRejected()
    {
        Assert.Throws<ArgumentException>("node", () => _queue.NodeChanged(Make.Node("")));
        Assert.Equal(0, _queue.Nodes.Count);
    }

    [Fact]
    public void NodeChanged_EditedClone_RetriesPendingTasks()
    {
        Node node = Make.Node("a");
        _queue.NodeChanged(node);
        Change(Make.Pending("t", with: Make.Constrained("node.labels.zone==b")));
        Run();

        Node labeled = node.Clone();
        labeled.Spec.Annotations = new Annotations { Labels = { ["zone"] = "b" } };
        _queue.NodeChanged(labeled);

        Assert.Equal(["t -> a"], Run());
    }

    [Fact]
    public void TaskChanged_TaskWithoutStatus_IsNotQueued()
    {
        Change(Make.Pending("t", with: static task => task.Status = null));

        Assert.Equal(0, _queue.PendingTasks);
    }

    private void Change(ClusterTask task) => _queue.TaskChanged(task, Make.Now);

    private IEnumerable<string> Run(int budget = int.MaxValue)
    {
        _log.Clear();
        _queue.Run(Make.Now, decision =>
        {
            if (budget-- == 0)
            {
                return PlacementResult.Stop;
            }

            _log.Add(decision.Task.Id + (decision.Failure is { } why ? ": " + why.Text.WithoutAmounts() : " -> " + decision.NodeId));
            _queue.TaskChanged(decision.Apply(new Timestamp()), Make.Now);
            return PlacementResult.Applied;
        });
        return [.. _log];
    }

    private sealed class CountingFilter : IFilterPlugin
    {
        public int Checks { get; private set; }

        public string Name => "counting";

        public IReadOnlyList<QueueingHint> QueueingHints => [];

        public Action<ClusterTask> OnTask { get; init; } = static _ => { };

        public string? Filter(PlacementContext context, NodeInfo node)
        {
            OnTask(context.Task);
            Checks++;
            return null;
        }
    }
}
