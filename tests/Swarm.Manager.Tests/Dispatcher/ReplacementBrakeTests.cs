// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>The nodes of a 200-node cluster go silent, as they do behind a partition.</summary>
public sealed class ReplacementBrakeTests
{
    private const int Nodes = 200;

    private readonly DispatcherHarness _h = new();
    private readonly string?[] _sessions = new string?[Nodes];
    private int _second;

    public ReplacementBrakeTests()
    {
        for (int i = 0; i < Nodes; i++)
        {
            _h.State.Put(TestObjects.Node($"n{i}", State.Ready));
        }

        _h.Lead();
        Connect(0, Nodes);
        Run(20);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(ReplacementBrake.FewNodes)]
    public void FewNodes_AreDownWithoutDelay(int count)
    {
        Silence(count);

        Run(17);

        Assert.Equal((count, 0), (Count(State.Down), _h.Machine.HeldNodes));
    }

    [Fact]
    public void ManyNodes_AreHeldAndUnschedulable_ThenGoDownAtABoundedRate()
    {
        Silence(100);

        Run(35);
        Assert.Equal((0, 100, 100), (Count(State.Down), Count(State.Disconnected), _h.Machine.HeldNodes));

        for (int i = 0; i < 60; i++)
        {
            long before = _h.Machine.LostNodes;
            bool areFewLeft = _h.Machine.HeldNodes <= ReplacementBrake.FewNodes;
            Run(1);
            Assert.InRange(_h.Machine.LostNodes - before, 0, areFewLeft ? ReplacementBrake.FewNodes : Nodes / 100);
        }

        Assert.Equal((100, 0), (Count(State.Down), _h.Machine.HeldNodes));
    }

    [Fact]
    public void ManyNodes_ReturnSlowly_NoneIsLost()
    {
        Silence(50);
        Run(30);

        for (int i = 0; i < 50; i++)
        {
            Connect(i, 1);
            Run(8);
        }

        Assert.Equal((Nodes, 0L), (Count(State.Ready), _h.Machine.LostNodes));
    }

    [Fact]
    public void ManyNodes_AllButOneReturn_ThatOneGoesDown()
    {
        Silence(50);
        Run(30);

        Connect(1, 49);
        Run(12);

        Assert.Equal((1, 0), (Count(State.Down), _h.Machine.HeldNodes));
    }

    [Fact]
    public void FlappingNode_DoesNotKeepTheBrakeOn()
    {
        Silence(50);

        for (int i = 0; i < 20; i++)
        {
            _h.Machine.OnStreamClosed(_h.OpenSession("n199", _sessions[199]!), _h.Now);
            Run(5);
        }

        Assert.Equal(50, Count(State.Down));
    }

    [Fact]
    public void Stall_WhileNodesAreHeld_RestartsTheWait()
    {
        Silence(50);
        Run(30);

        _h.Pause(TimeSpan.FromMinutes(5));
        Run(25);

        Assert.Equal(0, _h.Machine.LostNodes);
    }

    [Theory]
    [InlineData(1, State.Down)]
    [InlineData(50, State.Disconnected)]
    public void FollowersNode_IsHeldIfManyOfItsNodesAreLate(uint late, State state)
    {
        const long Link = 100_000;
        var connected = new ServedNodeChange
        {
            NodeId = "n0",
            IsNew = true,
            Status = new() { State = State.Ready },
        };
        var silent = new ServedNodeChange
        {
            NodeId = "n0",
            Phase = ServedNodeChange.Types.Phase.Silent,
            Status = new(),
        };
        Silence(1);
        _h.Machine.OpenLink(Link, "follower", _h.Now);
        _h.Machine.OnReport(Link, new ServedNodeChanges { Changes = { connected } }, _h.View.Index, _h.Now);
        Run(3);

        _h.Machine.OnReport(Link, new ServedNodeChanges { Changes = { silent }, LateNodes = late }, _h.View.Index, _h.Now);
        Run(1);

        Assert.Equal(state, _h.State.Get<Node>("n0")!.Status.State);
    }

    private int Count(State state) => _h.State.View.All<Node>().Count(node => node.Status.State == state);

    private void Silence(int count) => Array.Clear(_sessions, 0, count);

    private void Connect(int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            _sessions[i] = _h.Register($"n{i}");
        }
    }

    // A fifth of the nodes send a heartbeat each second, so their deadlines differ.
    private void Run(int seconds)
    {
        for (int end = _second + seconds; _second < end; _second++)
        {
            for (int i = _second % 5; i < Nodes; i += 5)
            {
                if (_sessions[i] is { } session)
                {
                    _h.Machine.OnHeartbeat($"n{i}", session, _h.Now);
                }
            }

            _h.ExecuteOutputs();
            _h.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
