// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using static Swarm.Jobs.Tests.QueueLeader;

namespace Swarm.Jobs.Tests;

public sealed class SharedQueueLeaderTests : IDisposable
{
    private readonly QueueLeader _leader = new();

    public void Dispose() => _leader.Dispose();

    [Fact]
    public void Kinds_StartByPriority_ThenRoundRobin_ThenInOrder()
    {
        _leader.AddHost("h", Offer("a"), Offer("b"));
        _leader.Enqueue("a", "first");
        _leader.Enqueue("b", "x1", new() { Partition = "x" });
        _leader.Enqueue("a", "x2", new() { Partition = "x" });
        _leader.Enqueue("b", "x3", new() { Partition = "x" });
        _leader.Enqueue("a", "y1", new() { Partition = "y" });
        _leader.Enqueue("a", "y2", new() { Partition = "y" });
        _leader.Enqueue("b", "urgent", new() { Priority = 1 });

        // This reason also keeps the leader from delaying the other kind's success report.
        Assert.Equal(WaitReason.NoCapacity, _leader.GetStatus("b").WaitReason);
        Assert.Equal("first urgent x1 y1 x2 y2 x3", _leader.Drain());
    }

    [Fact]
    public void KindWithAFullHost_KeepsItsTurn_WhileItsPartitionRunsElsewhere()
    {
        _leader.AddHost("small", Offer("a"), Offer("b"));
        _leader.AddHost("other", Offer("c"));
        _leader.Enqueue("b", "b1", new() { Partition = "y" });
        _leader.Enqueue("b", "b2", new() { Partition = "y" });
        _leader.Enqueue("b", "b3", new() { Partition = "y" });
        _leader.Enqueue("a", "a1", new() { Partition = "x" });
        _leader.Complete("b1");

        _leader.Enqueue("c", "c1", new() { Partition = "x" });
        _leader.Complete("b2");

        Assert.Equal("c1 a1", _leader.RunningKeys);
    }

    [Fact]
    public void Suspect_GetsTheCapacityThatAnotherKindFrees()
    {
        _leader.AddHost("lost", Offer("a"));
        _leader.Enqueue("a", "suspect");
        _leader.AddHost("h", Offer("a"), Offer("b"));
        _leader.Enqueue("b", "1");
        _leader.Enqueue("b", "2");

        _leader.LoseHost("lost");

        Assert.Equal("1 suspect 2", _leader.Drain());
    }

    [Fact]
    public void QueuePause_CoversNewKinds_AndSurvivesAnElection()
    {
        var pause = new ClaimCommand { Queue = "shared", Pause = new() };
        Assert.Equal((int)Grpc.Core.StatusCode.NotFound, _leader.Send(pause).Code);
        _leader.AddHost("old", Offer("a"));
        _leader.Send(pause);

        _leader.Elect();
        _leader.AddHost("new", Offer("a", "other"), Offer("b"));
        _leader.Enqueue("b", "paused");
        _leader.Enqueue("a", "moved");

        Assert.Equal("moved", _leader.Drain());
        Assert.Equal(WaitReason.Paused, _leader.GetStatus("b").WaitReason);
        _leader.Send(new() { Queue = "shared", Resume = new() });
        Assert.Equal("paused", _leader.Drain());
    }

    [Fact]
    public void Rollout_MovesAKindWithItsRunningJobs_AndARollbackMovesItBack()
    {
        var one = new QueueLimits { Total = 1 };
        _leader.AddHost("old", Offer("a", "shared", 9, one), Offer("b", "shared", 9, one));
        _leader.Enqueue("a", "a1");
        _leader.Enqueue("a", "a2");
        _leader.Enqueue("b", "b1");

        _leader.AddHost("new", Offer("a", "media", 9, one));
        Assert.Equal(("media", "a1 b1"), (_leader.GetStatus("a").Queue, _leader.RunningKeys));

        _leader.LoseHost("new");
        _leader.Complete("a1");
        Assert.Equal("b1 a2", _leader.Drain());
    }

    [Fact]
    public void Rollout_AnOldHostKeepsItsConcurrency_AndServesBothQueues()
    {
        _leader.AddHost("old", Offer("a"), Offer("b"));
        _leader.Enqueue("a", "a1");
        _leader.AddHost("new", Offer("a", "media"));
        _leader.Enqueue("a", "a2");
        _leader.Enqueue("b", "b1");
        _leader.Enqueue("a", "a3");
        Assert.Equal("a1 a2", _leader.RunningKeys);

        _leader.Complete("a1");

        Assert.Equal("a2 b1", _leader.RunningKeys);
    }

    [Fact]
    public void KindLimit_CountsFormerNames_AndTheStrictestHostWins()
    {
        _leader.Enqueue("old", "1");
        _leader.Enqueue("new", "2");
        _leader.Enqueue("old", "3");
        _leader.Enqueue("new", "4");
        AddHost("strict", limit: 1);
        AddHost("loose", limit: 2);
        _leader.Elect();

        Assert.Equal("1", _leader.RunningKeys);
        Assert.Equal(WaitReason.Limit, _leader.GetStatus("new").WaitReason);

        _leader.Send(new() { Queue = "shared", Pause = new() });
        _leader.Complete("1");
        _leader.LoseHost("strict");
        _leader.Send(new() { Queue = "shared", Resume = new() });
        Assert.Equal("2 3", _leader.RunningKeys);

        _leader.Complete("3");
        Assert.Equal("2 4", _leader.RunningKeys);

        void AddHost(string name, uint limit)
        {
            WorkOffer offer = Offer("new", concurrency: 9).WithMaxConcurrency(limit);
            _leader.AddHost(name, offer, offer.WithWork("job/old").WithRenamedTo("job/new"));
        }
    }

    [Fact]
    public void PausedKind_StaysPausedAfterARename()
    {
        _leader.Enqueue("old", "1");
        _leader.Send(new() { Work = "job/old", Pause = new() });
        _leader.AddHost("h", Offer("new"), Offer("old").WithRenamedTo("job/new"));
        _leader.Enqueue("new", "2");
        Assert.Empty(_leader.Running);

        _leader.Send(new() { Work = "job/new", Resume = new() });
        _leader.Elect();
        Assert.Equal("1 2", _leader.Drain());
    }

    [Fact]
    public void FormerName_KeepsUniqueKeysAndGroupOrder_AndIsHiddenOnceEmpty()
    {
        _leader.Enqueue("old", "1", new() { Group = "g" });
        _leader.Enqueue("old", "2", new() { Group = "g" });
        _leader.AddHost("h", Offer("new", concurrency: 9), Offer("old", concurrency: 9).WithRenamedTo("job/new"));

        ClaimResult duplicate = _leader.Enqueue("new", "2");
        _leader.Enqueue("new", "3", new() { Group = "g", Priority = 1 });
        _leader.Enqueue("old", "4", new() { Group = "g" });
        _leader.Elect();

        Assert.Equal((true, "job/old"), (duplicate.HasExistingState, duplicate.Work));
        Assert.Equal("job/new", _leader.Enqueue("old", "3").Work);
        Assert.True(KindDeclarations.IsListed(_leader.GetStatus("old")));
        Assert.Equal("1 2 3 4", _leader.Drain());
        Assert.False(KindDeclarations.IsListed(_leader.GetStatus("old")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void KindWithoutAHandler_IsReportedAfterTheTimeForARestart(bool isSchedule)
    {
        _leader.AddHost("before", Offer("a"));
        var command = new ClaimCommand { Work = "job/a" };
        var rule = new ScheduleRule { Expression = "@every 24h", TimeZone = "UTC" };
        command = isSchedule
            ? command.WithScheduleId("daily").WithSetSchedule(new() { Rule = rule, Job = new() })
            : command.WithKey("later").WithEnqueue(new() { Job = new() { DelayMs = 3_600_000 } });
        Assert.Equal("", _leader.Send(command).Error);

        _leader.LoseHost("before");
        _leader.RunFor(29);
        Assert.Empty(WorkProblems.Find(_leader.State, []));

        _leader.RunFor(2);
        _leader.Elect();
        Assert.Contains("FormerNames", Assert.Single(WorkProblems.Find(_leader.State, [])).Message, StringComparison.Ordinal);

        _leader.AddHost("after", Offer("a"));
        Assert.Empty(WorkProblems.Find(_leader.State, []));
    }
}
