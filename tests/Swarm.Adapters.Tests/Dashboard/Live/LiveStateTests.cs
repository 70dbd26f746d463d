// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Live;

public sealed class LiveStateTests
{
    private readonly LiveState _state = new();

    [Fact]
    public void Page_GetsNoState_UntilAllKindsAreListed()
    {
        using LiveViewer page = _state.Add();
        _state.Apply(static rows => rows.Put(Samples.Node(1)));
        _state.SetWatch("Node", null);
        _state.SetWatch("Service", null);
        Assert.Equal("alive", Assert.Single(_state.Take(page)).EventType);

        _state.SetWatch("Task", null);
        ClusterState state = ReadState(page);

        Assert.True(state.IsComplete);
        Assert.Equal("n1", Assert.Single(state.Nodes).Id);
    }

    [Fact]
    public void Page_GetsOnlyChanges_AfterTheCompleteState()
    {
        List();
        using LiveViewer first = _state.Add();
        using LiveViewer second = _state.Add();
        ReadState(first);
        _state.Apply(static rows => rows.Put(Samples.Node(2)));

        // The second page reads first, so it consumes the row changes.
        Assert.True(ReadState(second).IsComplete);
        ClusterState change = ReadState(first);

        Assert.False(change.IsComplete);
        Assert.Equal("n2", Assert.Single(change.Nodes).Id);
        Assert.Equal("alive", Assert.Single(_state.Take(first)).EventType);
    }

    [Fact]
    public void Problem_ReachesThePage_AndIsRemovedLater()
    {
        List();
        using LiveViewer page = _state.Add();
        Assert.Null(ReadState(page).Problem);

        Assert.True(_state.SetWatch("Task", "no manager responds"));
        Assert.False(_state.SetWatch("Service", "no manager responds"));
        Assert.Equal("no manager responds", ReadState(page).Problem);

        _state.SetWatch("Service", null);
        _state.SetWatch("Task", null);
        Assert.Null(ReadState(page).Problem);
    }

    [Theory]
    [InlineData(false, "unknown")]
    [InlineData(true, "down")]
    public void OtherManagersAreUnreachable_TheirStateIsUnknown_IfThisManagerIsAlone(bool hasLeader, string expected)
    {
        Node[] managers = [.. Enumerable.Range(1, 3).Select(static n => Samples.Node(n, isManager: true))];
        managers[0].ManagerStatus = new ManagerStatus { Reachability = RaftMemberStatus.Types.Reachability.Reachable };
        managers[1].ManagerStatus = new ManagerStatus
        {
            Leader = hasLeader,
            Reachability = hasLeader ? RaftMemberStatus.Types.Reachability.Reachable : RaftMemberStatus.Types.Reachability.Unreachable,
        };
        managers[2].ManagerStatus = new ManagerStatus { Reachability = RaftMemberStatus.Types.Reachability.Unreachable };
        managers[2].Status = new NodeStatus { State = NodeStatus.Types.State.Down };
        _state.Apply(rows => Array.ForEach(managers, rows.Put));
        List();
        using LiveViewer page = _state.Add();

        _state.SetManagers(managers, null);

        Assert.Equal(expected, ReadState(page).Nodes.Single(static n => n.Id == "n3").State);
    }

    /// <summary>A leader change doesn't modify any node in the store.</summary>
    [Fact]
    public void NewLeader_ReachesThePage()
    {
        Node first = Samples.Node(1, isManager: true),
            second = Samples.Node(2, isManager: true);
        _state.Apply(rows => Array.ForEach([first, second], rows.Put));
        List();
        using LiveViewer page = _state.Add();
        SetLeader(1);
        Assert.Equal(["n1"], ReadState(page).Nodes.Where(static n => n.IsLeader).Select(static n => n.Id));

        SetLeader(2);
        Assert.Equal([("n1", false), ("n2", true)], ReadState(page).Nodes.Select(static n => (n.Id, n.IsLeader)));

        Assert.True(_state.SetManagers(null, "no leader"));
        Assert.False(_state.SetManagers(null, "no leader"));
        Assert.Equal("no leader", ReadState(page).Problem);

        void SetLeader(int number) =>
            _state.SetManagers(
                [
                    .. new[] { first, second }.Select(
                        (n, i) =>
                        {
                            Node manager = n.Clone();
                            manager.ManagerStatus = new ManagerStatus { Leader = i + 1 == number };
                            return manager;
                        }
                    ),
                ],
                null
            );
    }

    [Fact]
    public void Problem_SaysWhenTheStateWasLastCurrent()
    {
        List();
        using LiveViewer page = _state.Add();
        _state.SetManagers([], null, Samples.Now);
        Assert.Null(ReadState(page).CurrentAt);

        _state.SetManagersSlow();
        Assert.Equal(Samples.Now, ReadState(page).CurrentAt);

        // The managers respond again, but the tasks are not being updated.
        _state.SetWatch("Task", "the watch failed");
        _state.SetManagers([], null, Samples.Now.AddMinutes(1));
        Assert.Equal(Samples.Now, ReadState(page).CurrentAt);

        _state.SetManagers([], "no leader", Samples.Now.AddSeconds(-5));
        _state.SetManagersSlow();
        ClusterState state = ReadState(page);
        Assert.Equal(("no leader", Samples.Now.AddSeconds(-5)), (state.Problem, state.CurrentAt));
    }

    [Fact]
    public void Problem_BeforeTheFirstList_IsShownAtOnce()
    {
        using LiveViewer page = _state.Add();
        _state.SetWatch("Node", "permission denied");

        Assert.Equal("permission denied", ReadState(page).Problem);
    }

    [Fact]
    public void Usage_IsSentOnce()
    {
        List();
        using LiveViewer page = _state.Add();
        ReadState(page);
        _state.SetUsage([]);
        Assert.Equal("alive", Assert.Single(_state.Take(page)).EventType);

        _state.SetUsage([
            new TaskUsage
            {
                TaskId = "t",
                ServiceId = "web",
                NodeId = "n1",
                MemoryBytes = 5,
            },
        ]);

        Assert.Equal("usage", Assert.Single(_state.Take(page)).EventType);
        Assert.Equal("alive", Assert.Single(_state.Take(page)).EventType);
        Assert.Equal([new UsageRow("t", 0, 5)], _state.GetUsage("web"));
    }

    [Fact]
    public async Task Page_WaitsUntilSomethingChanges()
    {
        List();
        LiveViewer page = _state.Add();
        Assert.True(await page.WaitAsync(TestContext.Current.CancellationToken));
        _state.Take(page);

        Task<bool> wait = page.WaitAsync(TestContext.Current.CancellationToken);
        Assert.False(wait.IsCompleted);
        _state.Apply(static rows => rows.Put(Samples.Node(1)));

        Assert.True(await wait);
        Assert.True(_state.Remove(page));
    }

    private void List()
    {
        foreach (string kind in (string[])["Node", "Service", "Task"])
        {
            _state.SetWatch(kind, null);
        }
    }

    private ClusterState ReadState(LiveViewer page)
    {
        SseItem<string> item = Assert.Single(_state.Take(page));
        Assert.Equal("state", item.EventType);
        return JsonSerializer.Deserialize(item.Data, DashboardJson.Default.ClusterState)!;
    }
}
