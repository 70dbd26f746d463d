// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Testing;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Requests;

public sealed class NodeRequestsMachineTests
{
    private const long Node1 = 1;
    private const long Node2 = 2;
    private const long Reader = 3;

    private readonly TestState _state = new();
    private readonly NodeRequestOptions _options = new() { MaxUsageReaders = 2 };
    private readonly NodeRequestsMachine _machine;
    private readonly List<MachineOutput> _outputs = [];

    public NodeRequestsMachineTests()
    {
        _machine = new NodeRequestsMachine(_options, new SeededIdGenerator(new SeededRandom(3)));
        _state.Put(TestObjects.Node("n1", State.Ready).WithDescription(new NodeDescription { Hostname = "one" }));
        _state.Put(TestObjects.Node("n2", State.Ready));
        _state.Put(TestObjects.Node("n3", State.Down));
        _state.Put(TestObjects.Task("t1", "n1", TaskState.Running));
        _state.Put(TestObjects.Task("t2", "n2", TaskState.Running));
        _state.Put(TestObjects.Task("t3", "n3", TaskState.Running));
        _state.Put(TestObjects.Task("old", "n1", TaskState.Complete));
        _machine.StartLeading(_state.View, _state.Now);
    }

    [Fact]
    public void StartImages_NodeConnectsInTime_ReceivesTheRequest()
    {
        string id = StartImages("n1");
        Assert.Empty(_outputs);

        Follow(Node1, "n1");

        Assert.Equal(id, Requests().Single().Message.ImagesId);
    }

    [Fact]
    public void StartImages_NodeDoesNotRespond_Fails()
    {
        Follow(Node1, "n1");
        string id = StartImages("n1");

        Wait(_options.NodeResponseTimeout);

        Assert.Equal(SwarmErrorCode.Unavailable, Failure(id).Code);
        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => _machine.ConnectCall(id, "n1")).Code);
    }

    [Fact]
    public void ConnectCall_ByAnotherNode_IsRejected()
    {
        Follow(Node1, "n1");
        string id = StartImages("n1");

        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => _machine.ConnectCall(id, "n2")).Code);
    }

    [Fact]
    public void StopLeading_ClosesTheStreamsOfNodes()
    {
        Follow(Node1, "n1");
        StartImages("n1");

        _machine.StopLeading();
        Drain();

        Assert.Contains(_outputs, static o => o is MachineOutput.CloseStream { Stream: Node1 });
        Assert.Null(_machine.NextTimer);
        Assert.Equal(SwarmErrorCode.NotLeader, Assert.Throws<SwarmException>(() => StartImages("n1")).Code);
    }

    [Fact]
    public void ReadUsage_FirstAndLastReader_StartAndStopTheMeasurements()
    {
        Follow(Node1, "n1");
        Read(Reader);
        Read(Reader + 1);
        Follow(Node2, "n2");
        Assert.Equal([Node1, Node2], Requests().Select(static r => r.Stream));
        Assert.All(Requests(), r => Assert.Equal(_options.UsageInterval, r.Message.MeasureUsage.Interval.ToTimeSpan()));

        _outputs.Clear();
        Close(Reader);
        Assert.Empty(_outputs);
        Close(Reader + 1);
        Assert.Equal([Node1, Node2], Requests().Select(static r => r.Stream));
        Assert.All(Requests(), static r => Assert.Null(r.Message.MeasureUsage.Interval));
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void ReadUsage_AllNodesReport_SendsTheFirstReportImmediately()
    {
        _state.Remove<ClusterTask>("t3");
        Commit();
        Read(Reader);
        Report("n1", "t1", 5);
        Assert.Empty(Reports());

        Report("n2", "t2", 7);

        UsageReport report = Assert.Single(Reports()).Message;
        Assert.Equal(
            [("t1", "n1", "service", 5L), ("t2", "n2", "service", 7L)],
            report.Tasks.Select(static t => (t.TaskId, t.NodeId, t.ServiceId, t.MemoryBytes))
        );
        Wait(_options.UsageInterval);
        Assert.Equal(2, Reports().Count);
    }

    [Fact]
    public void ReadUsage_NodesDoNotReport_NamesThem()
    {
        Read(Reader);
        Report("n1", "t1", 5);

        Wait(_options.NodeConnectTimeout);

        UsageReport report = Assert.Single(Reports()).Message;
        Assert.Equal(["n2", "n3"], report.MissingNodeIds);
        Assert.Equal("t1", Assert.Single(report.Tasks).TaskId);
    }

    [Fact]
    public void ReadUsage_TasksMoveBeforeTheFirstReport_WaitsForTheirNewNode()
    {
        Read(Reader);
        Report("n1", "t1", 5);
        _state.Remove<ClusterTask>("t2");
        _state.Remove<ClusterTask>("t3");
        _state.Put(TestObjects.Node("n4", State.Ready));
        _state.Put(TestObjects.Task("t4", "n4", TaskState.Running));
        Commit();
        Report("n1", "t1", 5);
        Assert.Empty(Reports());

        Report("n4", "t4", 7);

        Assert.Equal(["t1", "t4"], Assert.Single(Reports()).Message.Tasks.Select(static t => t.TaskId));
    }

    [Fact]
    public void ReportUsage_ManyNodes_DoesNotReadTheTasksOfAllOthers()
    {
        string[] nodes = [.. Enumerable.Range(0, 100).Select(static i => $"many{i}")];
        foreach (string node in nodes)
        {
            _state.Put(TestObjects.Node(node, State.Ready));
            _state.Put(TestObjects.Task($"task-{node}", node, TaskState.Running));
        }

        var view = new CountingReader(_state.View, new ReadCounter());
        _machine.StartLeading(view, _state.Now);
        Read(Reader);
        foreach (string node in nodes)
        {
            Report(node, $"task-{node}", 1);
        }

        Assert.Empty(Reports());
        Report("n1", "t1", 1);
        Report("n2", "t2", 1);
        Report("n3", "t3", 1);

        Assert.Equal(nodes.Length + 3, Assert.Single(Reports()).Message.Tasks.Count);
        Assert.InRange(view.TasksByNodeCalls, nodes.Length, 5 * nodes.Length);
    }

    [Fact]
    public void ReadUsage_OfOneNode_ContainsOnlyItsTasks()
    {
        Read(Reader, new ReadUsageRequest { NodeIds = { "n2" } });
        Report("n1", "t1", 5);
        Assert.Empty(Reports());

        Report("n2", "t2", 7);

        Assert.Equal("t2", Assert.Single(Assert.Single(Reports()).Message.Tasks).TaskId);
    }

    [Fact]
    public void ReportUsage_TaskOfAnotherNode_IsIgnored()
    {
        Read(Reader, new ReadUsageRequest { TaskIds = { "t1" } });

        Report("n2", "t1", 7);
        Wait(_options.NodeConnectTimeout);

        Assert.Empty(Assert.Single(Reports()).Message.Tasks);
    }

    [Fact]
    public void ReadUsage_SlowReader_ReceivesOnlyTheLatestValues()
    {
        Read(Reader, new ReadUsageRequest { TaskIds = { "t1" } });
        _machine.ReportUsage("n1", [new TaskUsage { TaskId = "t1", MemoryBytes = 1 }], _state.Now);
        for (int i = 2; i < 10; i++)
        {
            _machine.ReportUsage("n1", [new TaskUsage { TaskId = "t1", MemoryBytes = i }], _state.Now);
            _state.Now += _options.UsageInterval;
            _machine.OnTimer(_state.Now);
        }

        Drain();
        Assert.Single(Reports());
        Wait(_options.UsageInterval);

        Assert.Equal([1L, 9L], Reports().Select(static r => r.Message.Tasks[0].MemoryBytes));
    }

    [Fact]
    public void ReadUsage_TooManyReaders_IsRejected()
    {
        Read(Reader);
        Read(Reader + 1);
        Read(Reader + 2);

        MachineOutput.CloseStream closed = Assert.Single(_outputs.OfType<MachineOutput.CloseStream>());
        Assert.Equal((Reader + 2, SwarmErrorCode.ResourceExhausted), (closed.Stream, closed.Reason!.Code));
    }

    private List<MachineOutput.Send<NodeRequest>> Requests() => [.. _outputs.OfType<MachineOutput.Send<NodeRequest>>()];

    private List<MachineOutput.Send<UsageReport>> Reports() => [.. _outputs.OfType<MachineOutput.Send<UsageReport>>()];

    private SwarmException Failure(string id) => _outputs.OfType<ImageCallFailure>().Single(f => f.CallId == id).Reason;

    private string StartImages(string node)
    {
        string id = _machine.StartImages(_state.View.Get<Node>(node)!, _state.Now);
        Drain();
        return id;
    }

    private void Follow(long stream, string node)
    {
        _machine.Follow(stream, node, _state.Now);
        Drain();
    }

    private void Read(long stream, ReadUsageRequest? request = null)
    {
        _machine.ReadUsage(stream, request ?? new ReadUsageRequest(), _state.Now);
        Drain();
    }

    private void Report(string node, string task, long memory)
    {
        _machine.ReportUsage(node, [new TaskUsage { TaskId = task, MemoryBytes = memory }], _state.Now);
        Drain();
    }

    private void Close(long stream)
    {
        _machine.OnStreamClosed(stream, _state.Now);
        Drain();
    }

    private void Commit() => _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);

    private void Wait(TimeSpan time)
    {
        _state.Now += time;
        _machine.OnTimer(_state.Now);
        Drain();
    }

    // Each message is written immediately.
    private void Drain()
    {
        for (IReadOnlyList<MachineOutput> outputs = _machine.Outputs.Take(); outputs.Count > 0; outputs = _machine.Outputs.Take())
        {
            _outputs.AddRange(outputs);
            foreach (MachineOutput output in outputs)
            {
                if (output is MachineOutput.Send<NodeRequest> { Stream: var node })
                {
                    _machine.OnDrained(node, _state.Now);
                }
                else if (output is MachineOutput.Send<UsageReport> { Stream: var reader })
                {
                    _machine.OnDrained(reader, _state.Now);
                }
            }
        }
    }
}
