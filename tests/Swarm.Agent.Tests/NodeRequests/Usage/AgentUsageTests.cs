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
        _world.Until(() => _manager.Requests is not null, "the stream of requests");
    }

    [Fact]
    public void MeasureUsage_TwoTasks_ReportsProcessorsAndMemoryOfBoth()
    {
        DateTimeOffset start = _world.Loop.Now;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = (_world.Loop.Now - start) * 1.5, MemoryBytes = 4096 };
        _world.Executor.World["t2"].Measure = () => new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(7), MemoryBytes = 0 };
        Request(Interval);

        _world.Until(() => _manager.UsageReports.Count == 2, "two reports");

        Assert.Equal(["t1", "t2"], _manager.UsageReports[1].Tasks.Select(static t => t.TaskId));
        Assert.Equal(
            (1_500_000_000L, 4096L, 0L),
            (
                _manager.UsageReports[1].Tasks[0].NanoCpus,
                _manager.UsageReports[1].Tasks[0].MemoryBytes,
                _manager.UsageReports[1].Tasks[1].NanoCpus
            )
        );
        Assert.Equal(TimeSpan.FromSeconds(7), _manager.UsageReports[1].Tasks[1].CpuTime.ToTimeSpan());
    }

    [Fact]
    public void MeasureUsage_Stopped_MeasuresNothing()
    {
        int measured = 0;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(measured++), MemoryBytes = 0 };
        _world.For(TimeSpan.FromMinutes(1));
        Assert.Equal(0, measured);

        Request(Interval);
        _world.Until(() => _manager.UsageReports.Count == 1, "a report");
        _manager.Requests!.Send(new NodeRequest { MeasureUsage = new MeasureUsage() });
        _world.For(TimeSpan.FromMilliseconds(1));
        int before = measured;
        _world.For(TimeSpan.FromMinutes(1));

        Assert.Equal((before, 1), (measured, _manager.UsageReports.Count));
    }

    [Fact]
    public void MeasureUsage_OneTaskFails_ReportsTheOther()
    {
        _world.Executor.World["t1"].Measure = static () => throw new InvalidOperationException("no cgroup");
        _world.Executor.World["t2"].Measure = static () => new TaskResourceUsage { CpuTime = TimeSpan.Zero, MemoryBytes = 1 };
        Request(Interval);

        _world.Until(() => _manager.UsageReports.Count == 1, "a report");

        Assert.Equal("t2", Assert.Single(_manager.UsageReports[0].Tasks).TaskId);
    }

    [Fact]
    public void ScaledService_MeasuresUsage_ReportsCpusAndMemoryOfEachTask()
    {
        DateTimeOffset start = _world.Loop.Now;
        _world.Executor.World["t1"].Measure = () => new TaskResourceUsage { CpuTime = (_world.Loop.Now - start) * 1.5, MemoryBytes = 4096 };
        _world.Executor.World["t2"].Measure = static () => null;
        var service = new ScaledService { ServiceId = Samples.Task("t1").ServiceId, MeasuresUsage = true };

        _manager.Requests!.Send(new NodeRequest { ScaledServices = new ScaledServices { Services = { service } } });
        _world.Until(() => _manager.LoadReports.Count(static r => r.Services.Count > 0) == 2, "two reports with a load");

        // The second task has no measurement, which is not the same as zero load.
        Assert.Equal(
            [("t1", "cpu", 1.5), ("t1", "memory", 4096)],
            Assert.Single(_manager.LoadReports[^1].Services).Values.Select(static v => (v.TaskId, v.Source, v.Value))
        );
    }

    [Fact]
    public void MeasureUsage_StreamEnds_StopsAndConnectsAgain()
    {
        _world.Executor.World["t1"].Measure = static () => new TaskResourceUsage { CpuTime = TimeSpan.Zero, MemoryBytes = 1 };
        Request(Interval);
        _world.Until(() => _manager.UsageReports.Count == 1, "a report");
        FakeStream<NodeRequest> first = _manager.Requests!;

        first.End(StatusCode.Unavailable, "no leader");

        _world.Until(() => _manager.Requests != first, "a new stream");
        _world.For(TimeSpan.FromMinutes(1));
        Assert.InRange(_manager.UsageReports.Count, 1, 2);
    }

    private bool IsRunning(string task) => _manager.Session.Last(task)?.State == TaskState.Running;

    private void Request(TimeSpan interval) =>
        _manager.Requests!.Send(new NodeRequest { MeasureUsage = new MeasureUsage { Interval = Duration.FromTimeSpan(interval) } });
}
