// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the decisions about the manager part of a node, without a node.</summary>
public sealed class ManagerRoleMachineTests
{
    private const int NoSpace = 28;
    private static readonly LogIOException DiskFull = new(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", NoSpace);
    private readonly ManagerRoleMachine _machine = new();
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void DiskFull_StartsAgain_AfterDelaysThatGrowToOneMinute()
    {
        var delays = new List<double>();
        for (int i = 0; i < 9; i++)
        {
            TimeSpan delay = _machine.OnFailed(DiskFull, _now)!.Value;
            delays.Add(delay.TotalSeconds);
            Assert.Equal(new ManagerRoleStep.Stop(), Next(ManagerPartState.Ended));
            Assert.Equal(new ManagerRoleStep.Wait(delay), Next(ManagerPartState.None));
            _now += delay;
            Assert.Equal(new ManagerRoleStep.Start(), Next(ManagerPartState.None));
            _machine.OnStarted(_now);
        }

        Assert.Equal([1, 2, 4, 8, 16, 32, 60, 60, 60], delays);
        _now += TimeSpan.FromHours(1);
        Assert.Equal(TimeSpan.FromSeconds(1), _machine.OnFailed(DiskFull, _now));
    }

    [Fact]
    public void LogUnusable_DoesNotStart_UntilTheNodeWasAWorker()
    {
        foreach (Exception failure in new Exception[]
        {
            new RaftStateException("the log lost entries"),
            new LogCorruptedException("/raft/1.log", 0, "a record is damaged"),
            new SwarmException(SwarmErrorCode.Unavailable, "the log failed", new RaftStateException("the log lost entries")),
        })
        {
            Assert.Null(_machine.OnFailed(failure, _now));
            _now += TimeSpan.FromDays(1);
            Assert.Equal(new ManagerRoleStep.Idle(), Next(ManagerPartState.None));
            Assert.Equal(new ManagerRoleStep.BecomeWorker(), Next(ManagerPartState.None, NodeRole.Worker));
            _machine.OnDataDeleted(TimeSpan.Zero, _now);
            Assert.Equal(new ManagerRoleStep.Start(), Next(ManagerPartState.None));
        }
    }

    [Fact]
    public void MemberRemoved_GetsNewData_AndWaitsForItsNextRole()
    {
        _machine.OnMemberRemoved();
        Assert.Equal(new ManagerRoleStep.Stop(), Next(ManagerPartState.Ended));
        Assert.Equal(new ManagerRoleStep.BecomeNewMember(), Next(ManagerPartState.None));

        _machine.OnDataDeleted(ManagerRoleMachine.RoleWait, _now);

        Assert.Equal(new ManagerRoleStep.Wait(ManagerRoleMachine.RoleWait), Next(ManagerPartState.None));
        Assert.Equal(new ManagerRoleStep.BecomeWorker(), Next(ManagerPartState.None, NodeRole.Worker));
    }

    [Fact]
    public void Running_StopsOnlyForAWorker()
    {
        Assert.Equal(new ManagerRoleStep.Idle(), Next(ManagerPartState.Running));
        Assert.Equal(new ManagerRoleStep.Stop(), Next(ManagerPartState.Running, NodeRole.Worker));
    }

    private ManagerRoleStep Next(ManagerPartState part, NodeRole role = NodeRole.Manager) => _machine.Next(role, part, _now);
}
