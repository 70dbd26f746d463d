// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Requests;

public sealed class AgentUsageTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly FakeManager _manager = new("a:1") { HasRequests = true };
    private readonly AgentWorld _world;

    public AgentUsageTests()
    {
        _world = new AgentWorld(17, _manager);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.Until(() => _manager.Sessions.Count > 0 && IsRunning("t1") && IsRunning("t2"), "the tasks to run");
        _world.Until(() => _manager.Scaling is not null && _manager.Dials is not null, "the streams");
    }

    // Each report is small enough for one frame.
    private List<UsageReport> Reports =>
        [.. _manager.Execs[^1].Messages.Where(static m => !m.Data.IsEmpty).Select(static m => UsageReport.Parser.ParseFrom(m.Data))];

    [Fact]
    public void MeasureUsage_TwoTasks_ReportsProcessorsAndMemoryOfBoth()
    {
        DateTimeOffset start = _world.Loop.Now;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = (_world.Loop.Now - start) * 1.5, MemoryBytes = 4096 };
        _world.Executor.World["t2"].Measure = () => new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(7), MemoryBytes = 0 };
        Request(Interval);

        _world.Until(() => Reports.Count == 2, "two reports");

        Assert.Equal(["t1", "t2"], Reports[1].Tasks.Select(static t => t.TaskId));
        Assert.Equal(
            (1_500_000_000L, 4096L, 0L),
            (Reports[1].Tasks[0].NanoCpus, Reports[1].Tasks[0].MemoryBytes, Reports[1].Tasks[1].NanoCpus)
        );
        Assert.Equal(TimeSpan.FromSeconds(7), Reports[1].Tasks[1].CpuTime.ToTimeSpan());
    }

    [Fact]
    public void MeasureUsage_Stopped_MeasuresNothing()
    {
        int measured = 0;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(measured++), MemoryBytes = 0 };
        _world.For(TimeSpan.FromMinutes(1));
        Assert.Equal(0, measured);

        Request(Interval);
        _world.Until(() => Reports.Count == 1, "a report");
        _manager.Execs[0].Requests.End(StatusCode.OK);
        _world.For(TimeSpan.FromMilliseconds(1));
        int before = measured;
        _world.For(TimeSpan.FromMinutes(1));

        Assert.Equal((before, 1), (measured, Reports.Count));
    }

    [Fact]
    public void MeasureUsage_OneTaskFails_ReportsTheOther()
    {
        _world.Executor.World["t1"].Measure = static () => throw new InvalidOperationException("no cgroup");
        _world.Executor.World["t2"].Measure = static () => new TaskResourceUsage { CpuTime = TimeSpan.Zero, MemoryBytes = 1 };
        Request(Interval);

        _world.Until(() => Reports.Count == 1, "a report");

        Assert.Equal("t2", Assert.Single(Reports[0].Tasks).TaskId);
    }

    [Fact]
    public void ScaledService_MeasuresUsage_ReportsCpusAndMemoryOfEachTask()
    {
        DateTimeOffset start = _world.Loop.Now;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = (_world.Loop.Now - start) * 1.5, MemoryBytes = 4096 };
        _world.Executor.World["t2"].Measure = static () => null;
        var service = new ScaledService { ServiceId = Samples.Task("t1").ServiceId, MeasuresUsage = true };

        _manager.Scaling!.Send(new ScaledServices { Services = { service } });
        _world.Until(() => _manager.LoadReports.Count(static r => r.Services.Count > 0) == 2, "two reports with a load");

        // The second task has no measurement, which is not the same as zero load.
        Assert.Equal(
            [("t1", "cpu", 1.5), ("t1", "memory", 4096)],
            Assert.Single(_manager.LoadReports[^1].Services).Values.Select(static v => (v.TaskId, v.Source, v.Value))
        );
    }

    [Fact]
    public void MeasureUsage_StreamBreaks_StopsUntilTheNextRequest()
    {
        _world.Executor.World["t1"].Measure = static () => new TaskResourceUsage { CpuTime = TimeSpan.Zero, MemoryBytes = 1 };
        Request(Interval);
        _world.Until(() => Reports.Count == 1, "a report");

        _manager.Execs[0].Requests.End(StatusCode.Unavailable, "connection lost");

        _world.For(TimeSpan.FromMinutes(1));
        Assert.Single(Reports);
        Request(Interval);
        _world.Until(() => Reports.Count == 2, "reports on the new stream");
    }

    [Fact]
    public void ScaledServices_StreamEnds_ConnectsAgain()
    {
        FakeStream<ScaledServices> first = _manager.Scaling!;

        first.End(StatusCode.Unavailable, "no leader");

        _world.Until(() => _manager.Scaling != first, "a new stream");
    }

    private bool IsRunning(string task) => _manager.Session.Last(task)?.State == TaskState.Running;

    private void Request(TimeSpan interval)
    {
        int before = _manager.Execs.Count;
        _manager.Dials!.Send(new TaskDial { Count = 1 });
        _world.Until(() => _manager.Execs.Count > before, "the node to dial");
        _manager.Execs[^1].Requests.Send(new TaskFrame { Request = new TaskRequest { MeasureUsage = Duration.FromTimeSpan(interval) } });
    }
}
