// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using State = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Tests when a stopping task no longer receives new connections.</summary>
public sealed class TaskDrainTests
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(100);
    private readonly NetworksHarness _h = new();

    public TaskDrainTests()
    {
        foreach (string node in (string[])["n1", "n2", "n3"])
        {
            _h.State.Put(NetworkSamples.Node(node, "a"));
        }

        _h.State.Put(NetworkSamples.Node("other", "b"));
        _h.State.Put(NetworkSamples.Task("t1", "n1", TaskState.Running, "a"));
    }

    [Fact]
    public void Task_Stops_IsDrainedAfterAllNodesOfItsNetworksKnowIt()
    {
        Connect("n1", "n2", "n3", "other");
        StopTask();
        Apply("n1", "n2");
        Assert.Equal(State.Draining, StateOn("n1"));
        Apply("n3");
        Apply("n1");

        Assert.Equal((State.Drained, State.Draining, State.Draining), (StateOn("n1"), StateOn("n2"), StateOn("n3")));
        Assert.False(_h.Apply("n2"));
    }

    [Fact]
    public void Node_ThatDoesNotFollow_DoesNotCount()
    {
        Connect("n1", "n2");
        _h.Advance(TimeSpan.FromSeconds(3));
        StopTask();
        Apply("n1", "n2", "n1");

        Assert.Equal(State.Drained, StateOn("n1"));
    }

    [Fact]
    public void Node_Disconnects_BlocksOnlyUntilItsTimeToConnectEnds()
    {
        Connect("n1", "n2", "n3");
        StopTask();
        Apply("n1", "n2");
        _h.Disconnect("n3");
        _h.Advance(TimeSpan.FromSeconds(2.9));
        Assert.False(_h.Apply("n1"));
        _h.Advance(Short);
        Apply("n1");

        Assert.Equal(State.Drained, StateOn("n1"));
    }

    [Fact]
    public void Node_ConnectsAgain_BlocksUntilItHasTheCompleteState()
    {
        Connect("n1", "n2", "n3");
        StopTask();
        Apply("n1", "n2");
        _h.Disconnect("n3");
        _h.Open("n3");
        _h.Advance(TimeSpan.FromSeconds(10));
        Assert.False(_h.Apply("n1"));
        Apply("n3", "n1");

        Assert.Equal(State.Drained, StateOn("n1"));
    }

    [Fact]
    public void Leader_Changes_NodeKeepsItsStateAndIsNotifiedAgain()
    {
        Connect("n1", "n2", "n3");
        StopTask();
        Apply("n1", "n2", "n3", "n1");
        _h.StopLeading();
        _h.Lead();
        _h.Open("n1");
        Assert.Equal(State.Drained, StateOn("n1"));

        Apply("n1");
        Assert.Equal(State.Draining, StateOn("n1"));
        _h.Open("n2");
        _h.Open("n3");
        Apply("n2", "n3", "n1");
        Assert.Equal(State.Drained, StateOn("n1"));
    }

    [Fact]
    public void Task_EndsBeforeItIsDrained_IsRemoved()
    {
        Connect("n1", "n2", "n3");
        StopTask();
        Apply("n1", "n2");
        _h.State.Put(_h.State.Get<ClusterTask>("t1")!.WithState(TaskState.Shutdown));
        _h.Commit();
        Apply("n3", "n3", "n1");

        Assert.Null(_h.Nodes["n1"].FindTask("t1"));
        Assert.Null(_h.Nodes["n3"].FindTask("t1"));
    }

    [Fact]
    public void Node_IsNoLongerDrained_TasksGetConnectionsAgain()
    {
        Connect("n1", "n2", "n3");
        Node drained = NetworkSamples.Node("n1", "a");
        drained.Spec.Availability = NodeSpec.Types.Availability.Drain;
        _h.State.Put(drained);
        _h.Commit();
        Apply("n1", "n2", "n3", "n1");
        Assert.Equal(State.Drained, StateOn("n1"));

        _h.State.Put(NetworkSamples.Node("n1", "a"));
        _h.Commit();
        Apply("n1", "n2", "n3");
        Assert.Equal((State.Ready, State.Ready), (StateOn("n1"), StateOn("n3")));
    }

    [Fact]
    public void Task_StopsWithoutARequestOfTheManagers_IsDrainedToo()
    {
        Connect("n1", "n2", "n3");

        // Only the task's own node may do this.
        _h.SetStopping("n2", "t1", "unknown");
        _h.Advance(Short);
        Assert.False(_h.Apply("n1"));

        _h.SetStopping("n1", "t1");
        Apply("n1", "n2", "n3", "n1");
        Assert.Equal((State.Drained, State.Draining, State.Draining), (StateOn("n1"), StateOn("n2"), StateOn("n3")));

        // The node process was killed before it could stop the task, and the task is now healthy again.
        _h.SetStopping("n1");
        Apply("n1", "n2", "n3");
        Assert.Equal((State.Ready, State.Ready), (StateOn("n1"), StateOn("n3")));
    }

    private void Connect(params string[] nodeIds)
    {
        _h.Lead();
        foreach (string nodeId in nodeIds)
        {
            _h.Open(nodeId);
        }

        _h.Advance(Short);
        _h.AutoApply = false;
    }

    private void StopTask()
    {
        _h.State.Put(_h.State.Get<ClusterTask>("t1")!.WithDesiredState(TaskState.Shutdown));
        _h.Commit();
    }

    // Each node must have a message to apply.
    private void Apply(params string[] nodeIds)
    {
        foreach (string nodeId in nodeIds)
        {
            _h.Advance(Short);
            Assert.True(_h.Apply(nodeId), $"{nodeId} has no message");
        }
    }

    private State? StateOn(string nodeId) => _h.Nodes[nodeId].FindTask("t1")?.State;
}
