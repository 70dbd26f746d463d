// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Lifecycle;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests manager lifecycle decisions, without a node.</summary>
public sealed class ManagerLifecycleMachineTests
{
    private const int NoSpace = 28;
    private static readonly LogIOException DiskFull = new(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", NoSpace);

    private readonly List<NodeLifecycleOutput> _outputs = [];
    private readonly ManagerLifecycleMachine _machine;
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public ManagerLifecycleMachineTests()
    {
        _machine = new ManagerLifecycleMachine(NodeRole.Manager, hasData: true, requestsNewLog: false, _outputs);
        Start();
    }

    [Fact]
    public void DiskFull_StartsAgain_AfterDelaysThatGrowToOneMinute()
    {
        var delays = new List<double>();
        for (int i = 0; i < 9; i++)
        {
            TimeSpan delay = FailLog(DiskFull)!.Value;
            delays.Add(delay.TotalSeconds);
            Assert.Equal(_now + delay, _machine.NextDue);
            _now += delay;
            Start();
        }

        Assert.Equal([1, 2, 4, 8, 16, 32, 60, 60, 60], delays);

        _now += TimeSpan.FromHours(1);
        Assert.Equal(TimeSpan.FromSeconds(1), FailLog(DiskFull));
    }

    [Fact]
    public void LogUnusable_DoesNotStart_UntilTheNodeWasAWorker()
    {
        foreach (
            Exception failure in new Exception[]
            {
                new RaftStateException("the log lost entries"),
                new LogCorruptedException("/raft/1.log", 0, "a record is damaged"),
                new SwarmException(SwarmErrorCode.Unavailable, "the log failed", new RaftStateException("the log lost entries")),
            }
        )
        {
            Assert.Null(FailLog(failure));
            _now += TimeSpan.FromDays(1);
            Assert.Empty(Step(new NodeLifecycleInput.Ticked()));
            Assert.Null(_machine.NextDue);

            Assert.Equal([new NodeLifecycleOutput.DeleteManagerData()], Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker)));
            Assert.Equal([new NodeLifecycleOutput.ManagerEnded(IsWorker: true)], Step(new NodeLifecycleInput.ManagerDataDeleted()));
            Start();
        }
    }

    [Fact]
    public void MemberRemoved_GetsNewData_AndWaitsForItsNextRole()
    {
        Assert.Equal(
            [new NodeLifecycleOutput.MemberRemoved(), new NodeLifecycleOutput.StopManager()],
            Step(new NodeLifecycleInput.MemberRemoved(false))
        );
        Assert.Equal([new NodeLifecycleOutput.DeleteManagerData()], Step(new NodeLifecycleInput.ManagerStopped()));
        Assert.Equal(
            [new NodeLifecycleOutput.ManagerEnded(IsWorker: false), new NodeLifecycleOutput.RenewCertificate()],
            Step(new NodeLifecycleInput.ManagerDataDeleted())
        );
        Assert.Equal(_now + ManagerLifecycleMachine.RoleWait, _machine.NextDue);

        Assert.Empty(Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker)));
        Assert.Equal((true, null), (_machine.CanLeaveWithoutDemotion, _machine.NextDue));
    }

    [Fact]
    public void Running_StopsOnlyForAWorker()
    {
        Assert.Empty(Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Manager)));
        Assert.Equal([new NodeLifecycleOutput.StopManager()], Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker)));
    }

    private void Start()
    {
        Assert.Equal([new NodeLifecycleOutput.StartManager()], Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Manager)));
        _machine.OnStarted(isNews: false, _now);
    }

    // Returns the delay until the next start.
    private TimeSpan? FailLog(Exception failure)
    {
        NodeLifecycleOutput[] outputs = Step(new NodeLifecycleInput.ManagerLogFailed(failure));
        Assert.Equal([new NodeLifecycleOutput.StopManager()], outputs[1..]);
        Assert.Empty(Step(new NodeLifecycleInput.ManagerStopped()));
        return Assert.IsType<NodeLifecycleOutput.ManagerFailed>(outputs[0]).RetryDelay;
    }

    private NodeLifecycleOutput[] Step(NodeLifecycleInput input)
    {
        _outputs.Clear();
        _machine.Process(input, _now);
        _machine.Advance(_now);
        return [.. _outputs];
    }
}
