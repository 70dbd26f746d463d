// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

/// <summary>
/// With several managers, the leader delays a job's success by up to 30 ms. The host's other calls must not wait for it. Times are simulated.
/// </summary>
public sealed class DelayedReportTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(15);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(1);

    private readonly ClaimWorld _world = new();

    public DelayedReportTests()
    {
        _world.Network.Options.MinDelay = TimeSpan.Zero;
        _world.Network.Options.MaxDelay = TimeSpan.Zero;
    }

    private TimeProvider Time => _world.Leader.Host.Time;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Lock_IsAcquiredAtOnce() =>
        StartCluster().Call(0, caller => RequireNoWaitAsync(caller, () => caller.Locks.AcquireAsync("report")));

    [Fact]
    public void Lock_IsReleasedAtOnce() =>
        StartCluster()
            .Call(0, async caller =>
            {
                IClusterLock held = await caller.Locks.AcquireAsync("report");
                await RequireNoWaitAsync(caller, () => held.DisposeAsync().AsTask());
            });

    [Fact]
    public void Continuation_OfAJobThatAlreadyRuns_StartsAtOnce()
    {
        var end = new TaskCompletionSource();
        _world.OnMail = run => run.To == "first" ? end.Task : Task.CompletedTask;
        EnqueueResult first = StartCluster().Enqueue("first", new EnqueueOptions());
        _world.Until(() => _world.Starts("first") == 1);
        _world.Enqueue("follower", new EnqueueOptions { After = first.Id });

        _world.Call(0, caller => RequireNoWaitAsync(caller, () =>
            {
                end.SetResult();
                return WaitForStartAsync("follower");
            }));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 1)]
    public void Success_IsDelayedOnlyWithSeveralManagers(int hosts, int stillRunning) =>
        _world
            .Start(hosts)
            .Call(0, async caller =>
            {
                await caller.Jobs.EnqueueAsync(new Mail("a"));
                await WaitForStartAsync("a");
                await Task.Delay(MaxWait, Time);

                Assert.Equal(stillRunning, (await caller.Manager.ListAsync(new() { State = JobState.Running })).Count);
            });

    // Only the first host runs jobs, so that its calls queue up behind its own reports.
    private ClaimWorld StartCluster()
    {
        _world.Start(hosts: 1).Application = static node => node.AddJobSender<Mail>();
        return _world.Start(hosts: 3);
    }

    private async Task RequireNoWaitAsync(Caller caller, Func<Task> action)
    {
        await caller.Jobs.EnqueueAsync(new Mail("unrelated"));
        await WaitForStartAsync("unrelated");
        await Task.Delay(Step, Time);

        long start = Time.GetTimestamp();
        await action();

        Assert.InRange(Time.GetElapsedTime(start), TimeSpan.Zero, MaxWait);
    }

    private async Task WaitForStartAsync(string id)
    {
        while (_world.Starts(id) == 0)
        {
            await Task.Delay(Step, Time);
        }
    }
}
