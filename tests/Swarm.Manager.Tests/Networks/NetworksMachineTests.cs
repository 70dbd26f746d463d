// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Tests which messages each node receives.</summary>
public sealed class NetworksMachineTests
{
    private readonly NetworksHarness _h = new();

    public NetworksMachineTests()
    {
        _h.State.Put(NetworkSamples.Network("a"));
        _h.State.Put(NetworkSamples.Network("b"));
        _h.State.Put(NetworkSamples.Node("n1", "a"));
        _h.State.Put(NetworkSamples.Node("n2", "a", "b"));
        _h.State.Put(NetworkSamples.Node("n3", "b"));
    }

    [Fact]
    public void Open_NodeWithoutNetworks_ReceivesACompleteEmptyState()
    {
        _h.State.Put(NetworkSamples.Node("n4"));
        _h.Lead();
        _h.Open("n4");

        Assert.Equal(new NetworkChanges { Number = 1, IsComplete = true }, Assert.Single(_h.Messages).Message);
    }

    [Fact]
    public void Node_IsReserved_IsNoLongerToldAboutAttachableNetworks()
    {
        Network offered = NetworkSamples.Network("offered");
        offered.Spec.Attachable = true;
        _h.State.Put(offered);
        _h.Lead();
        Assert.Contains("Network/offered", _h.Open("n1").Items.Keys);

        _h.State.Put(_h.State.Get<Node>("n1")!.WithSpec(new() { Annotations = new() { Labels = { [ReservedNodes.Label] = "ci" } } }));
        _h.Commit();
        Assert.False(_h.IsConnected("n1"));
        NetworkReceiver node = _h.Open("n1");
        _h.State.Put(offered.Clone());
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(["Host/n1", "Host/n2", "Network/a"], node.Items.Keys);
    }

    [Fact]
    public void Open_NodeWithNetworks_ReceivesOnlyItemsAndAddressesOfItsNetworks()
    {
        _h.State.Put(NetworkSamples.Task("both", "n2", TaskState.Running, "a", "b"));
        _h.State.Put(NetworkSamples.Task("other", "n3", TaskState.Running, "b"));
        _h.State.Put(NetworkSamples.Service("web", "a", "b"));
        _h.Lead();

        NetworkReceiver node = _h.Open("n1");

        Assert.Equal(["Host/n1", "Host/n2", "Network/a", "Service/web", "Task/both"], node.Items.Keys);
        Assert.Equal([NetworkSamples.AddressOf("a", "n1")], node.Items["Network/a"].Network.BalancerAddresses);
        Assert.Equal(["a"], node.FindTask("both")!.Networks.Select(static n => n.NetworkId));
        Assert.Equal(["a"], node.FindService("web")!.VirtualAddresses.Select(static n => n.NetworkId));
        Assert.Equal(["a"], node.Items["Host/n2"].Host.Balancers.Select(static n => n.NetworkId));
    }

    [Fact]
    public void AttachableNetwork_Created_IsDefinedOnAllNodesWithoutItsContent()
    {
        _h.Lead();
        NetworkReceiver node = _h.Open("n1");
        _h.State.Put(NetworkSamples.Network("c", isAttachable: true));
        _h.State.Put(NetworkSamples.Node("n3", "b", "c"));
        _h.State.Put(NetworkSamples.Task("t1", "n3", TaskState.Running, "c"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Empty(node.Items["Network/c"].Network.BalancerAddresses);
        Assert.Null(node.FindTask("t1"));
        _h.State.Remove<Network>("c");
        _h.State.Put(NetworkSamples.Node("n3", "b"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.DoesNotContain("Network/c", node.Items.Keys);
    }

    [Fact]
    public void Change_OfOneTask_IsSentOnlyToNodesOfItsNetworks()
    {
        Connect("n1", "n2", "n3");
        _h.State.Put(NetworkSamples.Task("t1", "n2", TaskState.Running, "a"));
        _h.Commit();

        Assert.Equal(["n1", "n2"], _h.Messages.Select(static m => m.NodeId));
        Assert.Same(_h.Encoded[0].Changes[0], _h.Encoded[1].Changes[0]);
    }

    [Fact]
    public void Change_ThatNoNodeNeeds_IsNotSent()
    {
        ClusterTask task = _h.State.Put(NetworkSamples.Task("t1", "n2", TaskState.Running, "a"));
        Connect("n1", "n2", "n3");
        _h.State.Put(task.WithStatus(new ClusterTaskStatus { State = TaskState.Running, Message = "started" }));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Empty(_h.Messages);
    }

    [Fact]
    public void Changes_InAShortTime_AreSentTogetherAfter50Milliseconds()
    {
        Connect("n1");
        for (int i = 0; i < 3; i++)
        {
            _h.State.Put(NetworkSamples.Task($"t{i}", "n2", TaskState.Running, "a"));
            _h.Commit();
        }

        Assert.Single(_h.Messages);
        _h.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Equal(["t1", "t2"], _h.Messages[1].Message.Changes.Select(static c => c.Task.Id));
    }

    [Fact]
    public void Changes_ForASlowNode_AreOneMessageWithTheLatestState()
    {
        Connect("n1");
        _h.AutoApply = false;
        ClusterTask task = _h.State.Put(NetworkSamples.Task("t1", "n2", TaskState.Assigned, "a"));
        _h.Commit();
        for (int i = 0; i < 100; i++)
        {
            task = _h.State.Put(task.WithState(i % 2 == 0 ? TaskState.Running : TaskState.Starting));
            _h.State.Put(NetworkSamples.Task("short", "n2", TaskState.Running, "a"));
            _h.Commit();
            _h.State.Remove<ClusterTask>("short");
            _h.Commit();
            _h.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Single(_h.Messages);
        Assert.True(_h.Apply("n1"));
        Assert.Equal(2, _h.Messages[1].Message.Changes.Count);
        Assert.True(_h.Apply("n1"));
        Assert.Equal(NetworkTask.Types.State.Starting, _h.Nodes["n1"].FindTask("t1")!.State);
        Assert.Null(_h.Nodes["n1"].FindTask("short"));
    }

    [Fact]
    public void Changes_TooManyForASlowNode_EndItsStream()
    {
        var h = new NetworksHarness(new NetworkStreamOptions { MaxPendingItems = 10 });
        h.State.Put(NetworkSamples.Node("n1", "a"));
        h.Lead();
        h.Open("n1");
        h.AutoApply = false;
        for (int i = 0; i < 12; i++)
        {
            h.State.Put(NetworkSamples.Task($"t{i:00}", "n1", TaskState.Running, "a"));
            h.Commit();
        }

        Assert.Equal(("n1", SwarmErrorCode.ResourceExhausted), Assert.Single(h.Closed));
        h.AutoApply = true;
        Assert.Equal(12, h.Open("n1").Items.Keys.Count(static key => key.StartsWith("Task/", StringComparison.Ordinal)));
    }

    [Fact]
    public void State_LargerThanAMessage_IsCompleteOnlyAfterTheLastMessage()
    {
        var h = new NetworksHarness(new NetworkStreamOptions { MessageBytes = 300 });
        h.State.Put(NetworkSamples.Node("n1", "a"));
        for (int i = 0; i < 20; i++)
        {
            h.State.Put(NetworkSamples.Task($"t{i:00}", "n1", TaskState.Running, "a"));
        }

        h.Lead();
        NetworkReceiver node = h.Open("n1");

        Assert.True(h.Messages.Count > 3);
        Assert.All(h.Messages.SkipLast(1), static m => Assert.False(m.Message.IsComplete));
        Assert.True(h.Messages[^1].Message.IsComplete);
        Assert.All(h.Messages, static m => Assert.True(m.Message.Changes.Count == 1 || m.Message.CalculateSize() <= 300 + 20));
        Assert.Equal(22, node.Items.Count);
    }

    [Fact]
    public void Node_JoinsAndLeavesANetwork_ReceivesAndLosesItsContent()
    {
        _h.State.Put(NetworkSamples.Task("t1", "n3", TaskState.Running, "b"));
        _h.State.Put(NetworkSamples.Task("t2", "n2", TaskState.Running, "a", "b"));
        Connect("n1");
        _h.State.Put(NetworkSamples.Node("n1", "a", "b"));
        _h.Commit();
        NetworkReceiver node = _h.Nodes["n1"];
        Assert.Equal(["Host/n1", "Host/n2", "Host/n3", "Network/a", "Network/b", "Task/t1", "Task/t2"], node.Items.Keys);
        Assert.Equal(["a", "b"], node.FindTask("t2")!.Networks.Select(static n => n.NetworkId));

        _h.State.Put(NetworkSamples.Node("n1", "a"));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(["Host/n1", "Host/n2", "Network/a", "Task/t2"], node.Items.Keys);
        Assert.Equal(["a"], node.FindTask("t2")!.Networks.Select(static n => n.NetworkId));
    }

    [Fact]
    public void Node_BecomesDown_LosesItsStreamAndItsTasksAreUnreachable()
    {
        _h.State.Put(NetworkSamples.Task("t1", "n2", TaskState.Running, "a"));
        Connect("n1", "n2");
        Node node = _h.State.Get<Node>("n2")!;
        _h.State.Put(node.WithStatus(new NodeStatus { State = NodeStatus.Types.State.Down, Addr = node.Status.Addr }));
        _h.Commit();

        Assert.Equal(("n2", SwarmErrorCode.Aborted), Assert.Single(_h.Closed));
        Assert.Equal(NetworkTask.Types.State.Unreachable, _h.Nodes["n1"].FindTask("t1")!.State);
    }

    [Fact]
    public void Node_Removed_IsRemovedWithItsTasks()
    {
        _h.State.Put(NetworkSamples.Task("t1", "n2", TaskState.Running, "a"));
        Connect("n1", "n2");
        _h.State.Remove<Node>("n2");
        _h.Commit();

        Assert.Equal(["Host/n1", "Network/a"], _h.Nodes["n1"].Items.Keys);
        Assert.Equal("n2", Assert.Single(_h.Closed).NodeId);
        Assert.Throws<SwarmException>(() => _h.Open("n2"));
    }

    [Fact]
    public void Leadership_Ends_ClosesAllStreamsAndRejectsNewOnes()
    {
        Connect("n1", "n2");
        _h.StopLeading();

        Assert.Equal([("n1", SwarmErrorCode.NotLeader), ("n2", SwarmErrorCode.NotLeader)], _h.Closed);
        Assert.Equal(SwarmErrorCode.NotLeader, Assert.Throws<SwarmException>(() => _h.Open("n1")).Code);
        Assert.Null(_h.Machine.NextTimer);
    }

    [Fact]
    public void Items_OfNetworks_AreSentBeforeOtherItemsAfterANodeJoins()
    {
        _h.State.Put(NetworkSamples.Task("t1", "n3", TaskState.Running, "b"));
        Connect("n1");
        _h.State.Put(NetworkSamples.Node("n1", "a", "b"));
        _h.Commit();

        ItemKind[] kinds = [.. _h.Messages[0].Message.Changes.Select(static c => c.ItemCase)];
        Assert.True(Array.IndexOf(kinds, ItemKind.Network) < Array.IndexOf(kinds, ItemKind.Task));
    }

    // Connects the nodes and discards their initial state messages.
    private void Connect(params string[] nodeIds)
    {
        _h.Lead();
        foreach (string nodeId in nodeIds)
        {
            _h.Open(nodeId);
        }

        _h.Advance(TimeSpan.FromSeconds(1));
        _h.Messages.Clear();
        _h.Encoded.Clear();
    }
}
