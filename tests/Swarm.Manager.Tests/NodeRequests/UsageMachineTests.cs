// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Testing;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Requests;

public sealed class UsageMachineTests
{
    private const long Reader = 3;

    private readonly TestState _state = new();
    private readonly UsageMachine _machine = new();
    private readonly List<MachineOutput> _outputs = [];

    public UsageMachineTests()
    {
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
    public void StopLeading_ClosesReadersAndStopsSampling()
    {
        Read(Reader);

        _machine.StopLeading();
        Read(Reader + 1);

        Assert.Equal(
            [SwarmErrorCode.NotLeader, SwarmErrorCode.NotLeader],
            _outputs.OfType<MachineOutput.CloseStream>().Select(static o => o.Reason!.Code)
        );
        Assert.Single(_outputs.OfType<StopSampling>());
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void ReadUsage_FirstAndLastReader_StartAndStopTheMeasurements()
    {
        Read(Reader);
        Read(Reader + 1);
        Assert.Equal(["n1", "n2"], Sampled().Order());

        _outputs.Clear();
        Close(Reader);
        Assert.Empty(_outputs);
        Close(Reader + 1);
        Assert.IsType<StopSampling>(Assert.Single(_outputs));
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void ReadUsage_OfOneTask_SamplesOnlyItsNode_AndAgainAfterAFailure()
    {
        Read(Reader, new ReadUsageRequest { TaskIds = { "t2" } });
        Wait(UsageMachine.FirstReportTimeout);
        Assert.Equal(["n2"], Sampled());

        _machine.OnSamplingFailed("n2");
        Wait(UsageMachine.Interval);

        Assert.Equal(["n2", "n2"], Sampled());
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
        Wait(UsageMachine.Interval);
        Assert.Equal(2, Reports().Count);
    }

    [Fact]
    public void ReadUsage_NodesDoNotReport_NamesThem()
    {
        Read(Reader);
        Report("n1", "t1", 5);

        Wait(UsageMachine.FirstReportTimeout);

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
        Wait(UsageMachine.FirstReportTimeout);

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
            _state.Now += UsageMachine.Interval;
            _machine.OnTimer(_state.Now);
        }

        Drain();
        Assert.Single(Reports());
        Wait(UsageMachine.Interval);

        Assert.Equal([1L, 9L], Reports().Select(static r => r.Message.Tasks[0].MemoryBytes));
    }

    [Fact]
    public void ReadUsage_TooManyReaders_IsRejected()
    {
        for (int i = 0; i <= UsageMachine.MaxReaders; i++)
        {
            Read(Reader + i);
        }

        MachineOutput.CloseStream closed = Assert.Single(_outputs.OfType<MachineOutput.CloseStream>());
        Assert.Equal((Reader + UsageMachine.MaxReaders, SwarmErrorCode.ResourceExhausted), (closed.Stream, closed.Reason!.Code));
    }

    private List<string> Sampled() => [.. _outputs.OfType<StartSampling>().Select(static o => o.NodeId)];

    private List<MachineOutput.Send<UsageReport>> Reports() => [.. _outputs.OfType<MachineOutput.Send<UsageReport>>()];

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
                if (output is MachineOutput.Send<UsageReport> { Stream: var reader })
                {
                    _machine.OnDrained(reader, _state.Now);
                }
            }
        }
    }
}
