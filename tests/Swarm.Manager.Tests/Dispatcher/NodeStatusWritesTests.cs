// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class NodeStatusWritesTests
{
    private static readonly SwarmException Error = new(SwarmErrorCode.ResourceExhausted, "the queue is full");

    private readonly TestState _state = new();
    private readonly DispatcherOutputs _outputs = new();
    private readonly NodeStatusWrites _writes;

    public NodeStatusWritesTests()
    {
        _writes = new NodeStatusWrites(new DispatcherOptions { MaxWriteItems = 2, NodeWriteRetries = 1 }, _outputs);
        foreach (string id in new[] { "n1", "n2", "n3" })
        {
            _state.Put(TestObjects.Node(id));
        }
    }

    [Fact]
    public void PostNext_WriteInFlight_WaitsForItsResult()
    {
        Add("n1", "n2", "n3");
        DispatcherOutput.Post first = Posted();
        _writes.PostNext(_state.View);
        Assert.Empty(_outputs.Take());

        Assert.Equal(["n1", "n2"], End(first, null));
        Assert.Equal(["n3"], End(Posted(), null));
        Assert.Empty(_outputs.Take());
    }

    [Fact]
    public void OnPosted_LargeCluster_CollectsTheNextStatusesForOneWrite()
    {
        GrowTo(101);
        Add("n1");
        End(Posted(), null);

        Add("n2");
        Add("n3");
        Assert.Empty(_outputs.Take());
        Assert.Equal(_state.Now + TimeSpan.FromMilliseconds(100), _writes.NextTimer);
        _writes.OnTimer(_state.View, _writes.NextTimer!.Value);

        Assert.Equal(["n2", "n3"], End(Posted(), null));
    }

    [Fact]
    public void OnPosted_LargeClusterAndFullWrite_DoesNotPause()
    {
        GrowTo(101);
        Add("n1", "n2", "n3");

        End(Posted(), null);

        Assert.Equal(["n3"], End(Posted(), null));
    }

    [Fact]
    public void OnPosted_SmallCluster_DoesNotPause()
    {
        GrowTo(100);
        Add("n1");
        End(Posted(), null);

        Add("n2");

        Assert.Equal(["n2"], End(Posted(), null));
    }

    [Fact]
    public void Add_SameNodeTwice_KeepsTheLatestStateAndAllValues()
    {
        _writes.Add("n1", State.Ready, "", "10.0.0.9", new NodeDescription { Hostname = "one" });
        _writes.Add("n1", State.Disconnected, "lost");
        _writes.PostNext(_state.View);

        DispatcherCommand.NodeWrite write = Assert.Single(Writes(Posted()));
        Assert.Equal((State.Disconnected, "lost", "10.0.0.9"), (write.State, write.Message, write.Addr));
        Assert.Equal("one", write.Description!.Hostname);
    }

    [Fact]
    public void OnPosted_Error_IsRetriedLaterWithNewerValues()
    {
        _writes.Add("n1", State.Ready, "", "10.0.0.9");
        _writes.PostNext(_state.View);
        DispatcherOutput.Post failed = Posted();
        _writes.Add("n1", State.Disconnected, "lost");

        End(failed, Error);
        Assert.Empty(_outputs.Take());
        Assert.Equal(_state.Now + TimeSpan.FromSeconds(1), _writes.NextTimer);
        _writes.OnTimer(_state.View, _writes.NextTimer!.Value);

        DispatcherCommand.NodeWrite write = Assert.Single(Writes(Posted()));
        Assert.Equal((State.Disconnected, "10.0.0.9", 1), (write.State, write.Addr, write.Retries));
        Assert.Null(_writes.NextTimer);
    }

    [Fact]
    public void PostNext_AfterAnError_WaitsForTheRetryDelay()
    {
        Add("n1");
        End(Posted(), Error);

        Add("n2");
        Assert.Empty(_outputs.Take());
        _writes.OnTimer(_state.View, _writes.NextTimer!.Value);

        Assert.Equal(["n1", "n2"], Writes(Posted()).Select(write => write.NodeId));
    }

    [Fact]
    public void OnPosted_NodeRemoved_IsNotRetried()
    {
        Add("n1", "n2");
        DispatcherOutput.Post first = Posted();
        _state.Remove<Node>("n2");

        End(first, Error);
        _writes.OnTimer(_state.View, _writes.NextTimer!.Value);
        Assert.Equal(["n1"], End(Posted(), null));
    }

    [Fact]
    public void OnPosted_ManyErrors_IsWrittenAloneAfterTheOthers_UntilItIsStored()
    {
        Add("n1");
        for (int i = 0; i < 20; i++)
        {
            End(Posted(), Error);
            _writes.OnTimer(_state.View, _writes.NextTimer!.Value);
        }

        Add("n2");
        End(Posted(), Error);
        _writes.OnTimer(_state.View, _writes.NextTimer!.Value);

        Assert.Equal(["n2"], End(Posted(), null));
        Assert.Equal(["n1"], End(Posted(), null));
    }

    private static IReadOnlyList<DispatcherCommand.NodeWrite> Writes(DispatcherOutput.Post post) =>
        Assert.IsType<DispatcherCommand.WriteNodes>(post.Command).Nodes;

    private void GrowTo(int nodes)
    {
        for (int i = _state.View.Count<Node>() + 1; i <= nodes; i++)
        {
            _state.Put(TestObjects.Node($"n{i}"));
        }
    }

    private void Add(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            _writes.Add(node, State.Ready, "");
        }

        _writes.PostNext(_state.View);
    }

    private DispatcherOutput.Post Posted() => Assert.IsType<DispatcherOutput.Post>(Assert.Single(_outputs.Take()));

    // Returns the nodes included in the write.
    private IEnumerable<string> End(DispatcherOutput.Post post, SwarmException? error)
    {
        _writes.OnPosted(post.Id, error, _state.View, _state.Now);
        return Writes(post).Select(write => write.NodeId);
    }
}
