// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Life;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the decisions about the manager part of a node, without a node.</summary>
public sealed class ManagerLifeMachineTests
{
    private const int NoSpace = 28;
    private static readonly LogIOException DiskFull = new(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", NoSpace);

    private readonly List<NodeLifeOutput> _outputs = [];
    private readonly ManagerLifeMachine _machine;
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public ManagerLifeMachineTests()
    {
        _machine = new ManagerLifeMachine(NodeRole.Manager, hasData: true, requestsNewLog: false, _outputs);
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
            Assert.Empty(Step(new NodeLifeInput.Ticked()));
            Assert.Null(_machine.NextDue);

            Assert.Equal([new NodeLifeOutput.DeleteManagerData()], Step(new NodeLifeInput.CertificateRenewed(NodeRole.Worker)));
            Assert.Equal([new NodeLifeOutput.ManagerEnded(IsWorker: true)], Step(new NodeLifeInput.ManagerDataDeleted()));
            Start();
        }
    }

    [Fact]
    public void MemberRemoved_GetsNewData_AndWaitsForItsNextRole()
    {
        Assert.Equal([new NodeLifeOutput.MemberRemoved(), new NodeLifeOutput.StopManager()], Step(new NodeLifeInput.MemberRemoved(false)));
        Assert.Equal([new NodeLifeOutput.DeleteManagerData()], Step(new NodeLifeInput.ManagerStopped()));
        Assert.Equal(
            [new NodeLifeOutput.ManagerEnded(IsWorker: false), new NodeLifeOutput.RenewCertificate()],
            Step(new NodeLifeInput.ManagerDataDeleted())
        );
        Assert.Equal(_now + ManagerLifeMachine.RoleWait, _machine.NextDue);

        Assert.Empty(Step(new NodeLifeInput.CertificateRenewed(NodeRole.Worker)));
        Assert.Equal((true, null), (_machine.IsOut, _machine.NextDue));
    }

    [Fact]
    public void Running_StopsOnlyForAWorker()
    {
        Assert.Empty(Step(new NodeLifeInput.CertificateRenewed(NodeRole.Manager)));
        Assert.Equal([new NodeLifeOutput.StopManager()], Step(new NodeLifeInput.CertificateRenewed(NodeRole.Worker)));
    }

    private void Start()
    {
        Assert.Equal([new NodeLifeOutput.StartManager()], Step(new NodeLifeInput.CertificateRenewed(NodeRole.Manager)));
        _machine.OnStarted(isNews: false, _now);
    }

    // Returns the delay until the next start.
    private TimeSpan? FailLog(Exception failure)
    {
        NodeLifeOutput[] outputs = Step(new NodeLifeInput.ManagerLogFailed(failure));
        Assert.Equal([new NodeLifeOutput.StopManager()], outputs[1..]);
        Assert.Empty(Step(new NodeLifeInput.ManagerStopped()));
        return Assert.IsType<NodeLifeOutput.ManagerFailed>(outputs[0]).RetryDelay;
    }

    private NodeLifeOutput[] Step(NodeLifeInput input)
    {
        _outputs.Clear();
        _machine.Process(input, _now);
        _machine.Advance(_now);
        return [.. _outputs];
    }
}
