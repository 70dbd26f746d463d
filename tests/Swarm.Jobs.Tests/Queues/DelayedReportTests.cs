// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>
/// The leader delays a job's success report by up to 30 ms, which must not hold up anything else on its host. Uses simulated time.
/// </summary>
public sealed class DelayedReportTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(15);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(1);

    private readonly ClaimWorld _world = new ClaimWorld().Start(hosts: 1);

    private TimeProvider Time => _world.Leader.Host.Time;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Lock_IsAcquiredAtOnce() => _world.Call(0, caller => RequireNoWaitAsync(caller, () => caller.Locks.AcquireAsync("report")));

    [Fact]
    public void Lock_IsReleasedAtOnce() => _world.Call(0, async caller =>
        {
            IClusterLock held = await caller.Locks.AcquireAsync("report");
            await RequireNoWaitAsync(caller, () => held.DisposeAsync().AsTask());
        });

    [Fact]
    public void Continuation_OfAJobThatAlreadyRuns_StartsAtOnce()
    {
        var end = new TaskCompletionSource();
        _world.OnMail = run => run.To == "first" ? end.Task : Task.CompletedTask;
        EnqueueResult first = _world.Enqueue("first", new EnqueueOptions());
        _world.Until(() => _world.Starts("first") == 1);
        _world.Enqueue("follower", new EnqueueOptions { After = first.Id });

        _world.Call(0, caller => RequireNoWaitAsync(caller, () =>
            {
                end.SetResult();
                return WaitForStartAsync("follower");
            }));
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
