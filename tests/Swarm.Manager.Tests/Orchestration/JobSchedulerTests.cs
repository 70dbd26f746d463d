// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration.Tests.Support;

namespace Swarm.Orchestration.Tests;

/// <summary>The simulated time starts at midnight. The job runs every 10 minutes.</summary>
public sealed class JobSchedulerTests : IAsyncDisposable
{
    private const double Minute = 60;
    private const string Id = "svc-report";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Schedule_TimeComes_StartsOneRun()
    {
        _world.OnRun = static _ => TaskState.Complete;
        Create(JobOverlap.Skip);
        _world.Advance((10 * Minute) - 1);
        Assert.Empty(_world.Tasks(Id));

        _world.Advance(2);
        Assert.Equal(TaskState.Complete, Assert.Single(_world.Tasks(Id)).ObservedState());
        _world.Advance(10 * Minute);
        Assert.Equal([0UL, 1], Runs());
        Assert.Equal(2, _world.Events.Count(static e => e == "job-schedule run"));
    }

    [Theory]
    [InlineData(JobOverlap.Skip, 30)]
    [InlineData(JobOverlap.Wait, 23)]
    [InlineData(JobOverlap.Replace, 20)]
    public void Schedule_PreviousRunHasNotEnded_FollowsTheRule(JobOverlap overlap, int nextRun)
    {
        Create(overlap);
        _world.Advance((20 * Minute) + 2);
        Assert.Equal(overlap == JobOverlap.Replace ? 2 : 1, Runs().Count());
        if (overlap != JobOverlap.Replace)
        {
            _world.Advance(3 * Minute);
            _world.Report(Assert.Single(_world.Tasks(Id)).Id, TaskState.Complete);
        }

        _world.Advance((nextRun * Minute) + 3 - (_world.Time.GetUtcNow().TimeOfDay.TotalSeconds));
        Assert.Equal([0UL, 1], Runs());
        Assert.Equal(nextRun, _world.Service(Id).JobStatus.LastExecution.ToDateTimeOffset().Minute);
    }

    [Fact]
    public void Schedule_PreviousRunIsTooLong_SkipsTheRunAfterItsDeadline()
    {
        Create(JobOverlap.Wait);
        _world.Advance((26 * Minute) + 2); // The run of 0:20 can start until 0:25.
        _world.Report(Assert.Single(_world.Tasks(Id)).Id, TaskState.Complete);
        _world.Advance(2 * Minute);
        Assert.Equal([0UL], Runs());
        _world.Advance(2 * Minute);
        Assert.Equal([0UL, 1], Runs());
    }

    [Theory]
    [InlineData(13, true)]
    [InlineData(16, false)]
    public async Task NewLeader_MissedRun_StartsUntilItsDeadline(int minute, bool starts)
    {
        Create(JobOverlap.Skip);
        DateTimeOffset midnight = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        await using World next = World.Continue(_world.View, midnight.AddMinutes(minute));
        next.RunAgents();
        Assert.Equal(starts ? 1 : 0, next.Tasks(Id).Count);
        next.StartNewTerm();
        next.RunAgents();
        Assert.Equal(starts ? 1 : 0, next.Tasks(Id).Count);
    }

    [Fact]
    public void Update_NewScheduleForAPastTime_StartsNoRun()
    {
        Create(JobOverlap.Skip);
        _world.Advance(5 * Minute);
        _world.Do(static tx =>
        {
            Service job = tx.Get<Service>(Id)!;
            Annotations annotations = job.Spec.Annotations.Clone();
            JobSchedule.Write(annotations, "3 * * * *");
            tx.Update(job.WithSpec(job.Spec.WithAnnotations(annotations)));
        });
        _world.Advance(30 * Minute);
        Assert.Empty(_world.Tasks(Id));
    }

    [Fact]
    public void RemoveService_WithASchedule_StopsItsTimer()
    {
        Create(JobOverlap.Skip);
        _world.RemoveService(Id);
        int writes = _world.Writes;
        _world.Advance(30 * Minute);
        Assert.Equal(writes, _world.Writes);
    }

    private void Create(JobOverlap overlap)
    {
        _world.AddNodes(1);
        _world.CreateService(
            TestSpecs.ReplicatedJob("report", 1, 1, s => JobSchedule.Write(s.Annotations, "*/10 * * * *", overlap: overlap))
        );
    }

    private IEnumerable<ulong> Runs() => _world.Tasks(Id).Select(static (ClusterTask t) => t.GetRun()).Distinct().Order();
}
