// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests mailboxes that run on dedicated threads, outside the thread pool.</summary>
public sealed class DedicatedMailboxTests
{
    private readonly ThreadPoolMailboxFactory _factory = new();

    private static bool IsVital => DedicatedThread.IsCurrent && !Thread.CurrentThread.IsThreadPoolThread;

    [Fact]
    public async Task Work_ItsTimers_AndItsCallsToOtherMailboxes_NeverUseThePool()
    {
        Mailbox first = _factory.CreateDedicated("first");
        Mailbox second = _factory.CreateDedicated("second");

        bool[] steps = await first.RunAsync(async () =>
        {
            bool start = IsVital;
            var fired = new TaskCompletionSource<bool>();
            using ITimer timer = first.Time.CreateTimer(
                _ => fired.SetResult(IsVital),
                null,
                TimeSpan.FromTicks(1),
                Timeout.InfiniteTimeSpan
            );
            return (bool[])[start, await fired.Task, await second.InvokeAsync(static () => IsVital), IsVital];
        });

        Assert.Equal([true, true, true, true], steps);
    }

    // corefx#26572: the caller's continuation ran inline on the thread that completed its task, and blocked that thread.
    [Fact]
    public async Task Continuation_OfTheApplication_NeverRunsOnADedicatedThread()
    {
        var done = new TaskCompletionSource();
        Task<bool> wasVital = await Task.Factory.StartNew(ContinueAsync, default, TaskCreationOptions.None, TaskScheduler.Default);

        _factory.CreateDedicated("vital").Post(done.SetResult);

        Assert.False(await wasVital);

        async Task<bool> ContinueAsync()
        {
            await done.Task.ConfigureAwait(false);
            return DedicatedThread.IsCurrent;
        }
    }

    [Fact]
    public async Task ManyMailboxes_KeepTheirOrder_OnAtMostFourThreads()
    {
        var threads = new ConcurrentDictionary<int, bool>();

        List<int>[] orders = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => Task.Run(PostAsync)));

        Assert.All(orders, static order => Assert.Equal(Enumerable.Range(0, 500), order));
        Assert.InRange(threads.Count, 1, DedicatedScheduler.MaxThreads);

        Task<List<int>> PostAsync()
        {
            Mailbox mailbox = _factory.CreateDedicated("one");
            List<int> order = [];
            foreach (int number in Enumerable.Range(0, 500))
            {
                mailbox.Post(() =>
                {
                    order.Add(number);
                    threads[Environment.CurrentManagedThreadId] = true;
                });
            }

            return mailbox.InvokeAsync(() => order);
        }
    }

    [Fact]
    public async Task LongWork_DoesNotStopAMailboxToWhichItHasPosted()
    {
        using var ran = new ManualResetEventSlim();

        bool hasRun = await _factory
            .CreateDedicated("long")
            .InvokeAsync(() =>
            {
                _factory.CreateDedicated("other").Post(ran.Set);
                return ran.Wait(TestLimits.Hang);
            });

        Assert.True(hasRun);
    }

    [Fact]
    public async Task Timer_Throws_IsReported_AndOtherTimersGoOn()
    {
        var reported = new TaskCompletionSource<string>();
        _factory.UnhandledException += (_, e) => reported.SetResult(e.Exception.Message);
        TimeProvider time = _factory.CreateDedicated("vital").Time;

        using ITimer timer = time.CreateTimer(static _ => throw new IOException("defect"), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);

        Assert.Equal("defect", await reported.Task.WaitAsync(TestLimits.Hang));
        await Task.Delay(TimeSpan.FromMilliseconds(1), time).WaitAsync(TestLimits.Hang);
    }

    [Fact]
    public void FakeClock_ControlsTheTimersOfDedicatedMailboxes()
    {
        var clock = new FakeTimeProvider();
        Task delay = Task.Delay(TimeSpan.FromHours(1), new ThreadPoolMailboxFactory(clock).CreateDedicated("vital").Time);

        clock.Advance(TimeSpan.FromHours(1));

        Assert.True(delay.IsCompleted);
    }

    [Fact]
    public async Task Cancellations_ThatBlock_DoNotWaitForEachOther()
    {
        using var started = new CountdownEvent(100);
        TaskCompletionSource<bool>[] ends = [.. Enumerable.Range(0, 100).Select(static _ => new TaskCompletionSource<bool>())];

        foreach (TaskCompletionSource<bool> end in ends)
        {
            _factory.PostCancellation(() =>
            {
                started.Signal();
                end.SetResult(started.Wait(TestLimits.Hang) && !Thread.CurrentThread.IsThreadPoolThread);
            });
        }

        Assert.DoesNotContain(false, await Task.WhenAll(ends.Select(static end => end.Task)));
    }

    [Fact]
    public async Task BlockingWorkQueue_SystemRefusesThreads_WorkRunsOnThePool_AndThisIsReportedOnce()
    {
        var lines = new ConcurrentQueue<string>();
#pragma warning disable CA2201 // Thread.Start throws this when it hits the thread limit.
        var threads = new ThreadStarter(static _ => throw new OutOfMemoryException(), lines.Enqueue);
#pragma warning restore CA2201
        var queue = new BlockingWorkQueue("test", maxThreads: 2, capacity: 3) { Threads = threads };
        var second = new TaskCompletionSource<bool>();

        queue.TryPost(() => second.Task.Wait());
        queue.TryPost(() => second.SetResult(Thread.CurrentThread.IsThreadPoolThread));

        Assert.True(await second.Task.WaitAsync(TestLimits.Hang));
        Assert.Contains("Failed to start the dedicated thread 'test'", Assert.Single(lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task BlockingWorkQueue_HasBoundedThreadsAndItems()
    {
        var queue = new BlockingWorkQueue("test", maxThreads: 2, capacity: 3);
        var gate = new TaskCompletionSource();
        var threads = new ConcurrentQueue<int>();
        queue.TryPost(Block);
        queue.TryPost(Block);
        await Eventually.TrueAsync(() => threads.Count == 2);

        bool[] accepted = [.. Enumerable.Range(0, 4).Select(_ => queue.TryPost(Block))];
        gate.SetResult();
        await Eventually.TrueAsync(() => threads.Count == 5);

        Assert.Equal([true, true, true, false], accepted);
        Assert.Equal(2, threads.Distinct().Count());

        void Block()
        {
            threads.Enqueue(Environment.CurrentManagedThreadId);
            gate.Task.Wait();
        }
    }
}
