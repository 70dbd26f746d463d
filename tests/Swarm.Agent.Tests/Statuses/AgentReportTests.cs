// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests task status reports.</summary>
public sealed class AgentReportTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentReportTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void Reports_ThousandTasks_GoInFewCalls()
    {
        _manager.Assign([.. Enumerable.Range(0, 1000).Select(static i => Samples.Put(Samples.Task($"t{i}")))]);
        _world.Start();
        _world.Until(
            () =>
                _manager.Sessions.Count > 0
                && _manager
                    .Session.Reports.SelectMany(static report => report.Updates)
                    .Where(static update => update.Status.State == TaskState.Running)
                    .DistinctBy(static update => update.TaskId)
                    .Count() == 1000,
            "all tasks to run"
        );
        Assert.InRange(_manager.Session.Reports.Count, 1, 100);
    }

    [Fact]
    public void Reports_OneRejectedOneLost_TheOthersArrive()
    {
        int unavailable = 3;
        _manager.ReportFailure = report =>
        {
            if (unavailable-- > 0)
            {
                return new Status(StatusCode.Unavailable, "no leader");
            }

            if (report.Updates.Any(static update => update.TaskId == "t2"))
            {
                return new Status(StatusCode.PermissionDenied, "not yours");
            }

            return null;
        };
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")), Samples.Put(Samples.Task("t3")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t3", TaskState.Running);
        Assert.Single(_manager.Sessions);
    }

    [Fact]
    public void Reports_SessionUnknown_RegistersAgain()
    {
        int failures = 1;
        _manager.ReportFailure = _ => failures-- > 0 ? new Status(StatusCode.InvalidArgument, "session invalid") : null;
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Assert.Equal(["", ""], _manager.Sessions.Select(static session => session.Request.SessionId));
    }
}
