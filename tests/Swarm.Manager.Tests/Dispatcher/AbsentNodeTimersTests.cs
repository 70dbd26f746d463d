// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class AbsentNodeTimersTests
{
    private static readonly TimeSpan Period = SwarmDefaults.HeartbeatPeriod;

    private readonly TestState _state = new();
    private readonly DispatcherOutputs _outputs = new();
    private readonly Heartbeats _heartbeats;
    private readonly AbsentNodeTimers _liveness;

    public AbsentNodeTimersTests()
    {
        var options = new DispatcherOptions { HeartbeatJitter = 0, MaxWriteItems = 2 };
        _heartbeats = new Heartbeats(options, new SeededRandom(1));
        _liveness = new AbsentNodeTimers(options, "manager", _heartbeats, _outputs);
    }

    [Fact]
    public void Connected_WithoutHeartbeats_IsMissingOnce()
    {
        _heartbeats.OnConnected("n1", _state.Now);
        _heartbeats.OnConnected("n2", _state.Now + Period);

        Assert.Equal(_state.Now + (3 * Period), _heartbeats.NextTimer);
        Assert.Empty(Silent(2.9));
        Assert.Equal(["n1"], Silent(3));
        Assert.Equal(["n2"], Silent(9));
        Assert.Null(_heartbeats.NextTimer);
    }

    [Fact]
    public void Heartbeat_CountsOnlyWhileConnected()
    {
        _heartbeats.OnConnected("n1", _state.Now);
        _heartbeats.OnConnected("n2", _state.Now);

        Assert.Equal(Period, _heartbeats.OnHeartbeat("n1", isConnected: true, _state.Now + (2 * Period)));
        Assert.Equal(Period, _heartbeats.OnHeartbeat("n2", isConnected: false, _state.Now + (2 * Period)));

        Assert.Equal(["n2"], Silent(4));
        Assert.Equal(["n1"], Silent(5));
    }

    [Fact]
    public void Watch_NewLeader_WaitsTwiceAsLong()
    {
        _liveness.Watch(TestObjects.Node("n1", State.Ready), _state.Now);
        _liveness.Watch(TestObjects.Node("n2", State.Unknown), _state.Now);
        _liveness.Remove("n2");

        Assert.Empty(OnTimer(5.9));
        Assert.Equal(["n1"], OnTimer(6));
    }

    [Fact]
    public void Watch_NewLeader_LastMissingNodeGetsTwoMorePeriods()
    {
        WatchFour();
        _liveness.OnConnected("n1", _state.Now + (2 * Period));
        _liveness.OnConnected("n2", _state.Now + (2 * Period));

        // More than one node was missing until now.
        _liveness.OnConnected("n3", _state.Now + (2.5 * Period));

        Assert.Empty(OnTimer(4.4));
        Assert.Equal(["n4"], OnTimer(4.5));
    }

    [Fact]
    public void Watch_NewLeader_AllNodesConnectLate_LastNodeIsNotMissing()
    {
        WatchFour();
        foreach (string id in new[] { "n1", "n2", "n3" })
        {
            _liveness.OnConnected(id, _state.Now + (5 * Period));
        }

        Assert.Empty(OnTimer(5.9));
        _liveness.OnConnected("n4", _state.Now + (5.9 * Period));
        Assert.Empty(OnTimer(7.9));
    }

    [Fact]
    public void Watch_NewLeader_OneNodeDoesNotConnect_IsMissingAfterThreePeriods()
    {
        _liveness.Watch(TestObjects.Node("n1", State.Ready), _state.Now);
        _liveness.Watch(TestObjects.Node("n2", State.Ready), _state.Now);
        _liveness.OnConnected("n1", _state.Now + (0.5 * Period));

        Assert.Empty(OnTimer(2.9));
        Assert.Equal(["n2"], OnTimer(3));
    }

    [Fact]
    public void SetPeriod_InvalidOrHuge_IsLimited()
    {
        Cluster cluster = TestObjects.Cluster();
        cluster.Spec.Dispatcher.HeartbeatPeriod = new() { Seconds = -1 };
        _heartbeats.SetPeriod(cluster, nodes: 1);
        Assert.Equal(Period, _heartbeats.OnHeartbeat("n1", isConnected: false, _state.Now));

        cluster.Spec.Dispatcher.HeartbeatPeriod = new() { Seconds = 315_576_000_000 };
        _heartbeats.SetPeriod(cluster, nodes: 1);
        Assert.Equal(TimeSpan.FromDays(1), _heartbeats.OnHeartbeat("n1", isConnected: false, _state.Now));
    }

    [Theory]
    [InlineData(2_500, 5)]
    [InlineData(10_000, 20)]
    public void SetPeriod_ManyNodes_KeepsTheRateOfHeartbeats(int nodes, int seconds)
    {
        _heartbeats.SetPeriod(TestObjects.Cluster(), nodes);

        Assert.Equal(TimeSpan.FromSeconds(seconds), _heartbeats.Period);
    }

    [Fact]
    public void Heartbeats_OfManyNodes_ArriveInFewGroups()
    {
        var heartbeats = new Heartbeats(new DispatcherOptions(), new SeededRandom(1));
        heartbeats.SetPeriod(TestObjects.Cluster(), nodes: 1_000);

        IEnumerable<DateTimeOffset> now = Enumerable.Range(0, 1_000).Select(i => _state.Now + TimeSpan.FromMilliseconds(5 * i));

        Assert.InRange(now.Select(time => time + heartbeats.OnHeartbeat("n1", isConnected: true, time)).Distinct().Count(), 20, 26);
    }

    [Fact]
    public void DownForADay_TasksThatMayRun_AreOrphanedInSmallWrites()
    {
        Node node = _state.Put(TestObjects.Node("n1", State.Down));
        for (int i = 0; i < 3; i++)
        {
            _state.Put(TestObjects.Task($"t{i}", "n1", TaskState.Running));
        }

        ClusterTask keepsFiles = TestObjects.Task("suspendable", "n1", TaskState.Running);
        keepsFiles.ServiceAnnotations = new Annotations { Labels = { [TaskSettings.SuspendableLabel.Name] = "true" } };
        _state.Put(keepsFiles);
        _state.Put(TestObjects.Task("ended", "n1", TaskState.Failed));
        _liveness.OnNodeChanged(node, _state.Now);

        _liveness.OnTimer(_state.View, _state.Now + TimeSpan.FromHours(23.9));
        Assert.Empty(_outputs.Take());
        _liveness.OnTimer(_state.View, _state.Now + TimeSpan.FromHours(24));

        Assert.Equal(["t0 t1", "t2"], _outputs.Take().Select(TaskIds));
        Assert.Equal(_state.Now + TimeSpan.FromHours(24) + TimeSpan.FromMinutes(1), _liveness.NextTimer);
    }

    [Fact]
    public void Down_ThenReady_TasksAreKept()
    {
        _liveness.OnNodeChanged(_state.Put(TestObjects.Node("n1", State.Down)), _state.Now);
        _liveness.OnNodeChanged(_state.Put(TestObjects.Node("n1", State.Ready)), _state.Now);

        Assert.Null(_liveness.NextTimer);
    }

    private void WatchFour()
    {
        foreach (string id in new[] { "n1", "n2", "n3", "n4" })
        {
            _liveness.Watch(TestObjects.Node(id, State.Ready), _state.Now);
        }
    }

    private static string TaskIds(MachineOutput output) =>
        string.Join(' ', Assert.IsType<DispatcherCommand.OrphanTasks>(Assert.IsType<DispatcherOutput.Post>(output).Command).TaskIds);

    private IReadOnlyList<string> Silent(double periods) => _heartbeats.OnTimer(_state.Now + (periods * Period));

    private IReadOnlyList<string> OnTimer(double periods) => _liveness.OnTimer(_state.View, _state.Now + (periods * Period));
}
