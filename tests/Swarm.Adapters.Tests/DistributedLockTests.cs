// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Adapters.Tests;

/// <summary>Tests the behavior that users of the DistributedLock library expect, across two hosts.</summary>
public sealed class DistributedLockTests : IAsyncLifetime
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(50);

    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 1, ConfigureNode = static node => node.AddDistributedLockProvider() }
        );

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Lock_HasOneHolder_IsNotReentrant_AndIsThatOfTheCluster()
    {
        IDistributedSynchronizationHandle first = Lock(0).Acquire();

        Assert.Null(Lock(0).TryAcquire());
        Assert.Null(await Lock(1).TryAcquireAsync(Short));
        Assert.Null(await _cluster.Nodes[1].Services.GetRequiredService<IClusterLocks>().TryAcquireAsync("a"));
        Assert.Throws<TimeoutException>(() => Lock(1).Acquire(Short));
        await Assert.ThrowsAsync<TimeoutException>(() => Lock(1).AcquireAsync(TimeSpan.Zero).AsTask());
        first.Dispose();
        await using IDistributedSynchronizationHandle? second = await Lock(1).TryAcquireAsync();
        first.Dispose();
        Assert.NotNull(second);
        Assert.Null(Lock(0).TryAcquire());
    }

    [Fact]
    public async Task AnyText_IsTheNameOfItsOwnLock()
    {
        string[] names = ["", "a", "A", "\0", "\ud800", "\ud801", @"\\", new string('a', 1_000), new string('a', 999) + 'A'];

        IDistributedSynchronizationHandle?[] handles = await Task.WhenAll(names.Select(name => Lock(0, name).TryAcquireAsync().AsTask()));

        Assert.All(names, name => Assert.Null(Lock(1, name).TryAcquire()));
        Assert.All(handles, static handle => handle!.Dispose());
        Assert.Throws<ArgumentNullException>(() => Lock(0, null!));
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue)]
    public void TimeoutOutOfRange_ThrowsAtOnce(int seconds)
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => Lock(0).Acquire(TimeSpan.FromSeconds(seconds)));
        Assert.IsType<ArgumentOutOfRangeException>(
            Record.Exception(() => Lock(0).TryAcquireAsync(TimeSpan.FromSeconds(seconds)).AsTask().IsCompleted)
        );
    }

    [Fact]
    public async Task Cancellation_EndsTheWait_AndLeavesNoLock()
    {
        using var cancellation = new CancellationTokenSource();
        await using (await Lock(0).AcquireAsync())
        {
            Task waiting = Lock(1).AcquireAsync(Timeout.InfiniteTimeSpan, cancellation.Token).AsTask();
            await cancellation.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }

        Assert.ThrowsAny<OperationCanceledException>(() => Lock(0).TryAcquire(cancellationToken: cancellation.Token));
        Assert.True(Lock(0).TryAcquireAsync(cancellationToken: cancellation.Token).AsTask().IsCanceled);
        await (await Lock(0).AcquireAsync(TestLimits.Hang)).DisposeAsync();
    }

    [Fact]
    public async Task ManyCallers_TakeTurns()
    {
        int inside = 0;

        int[] seen = await Task.WhenAll(
            Enumerable
                .Range(0, 100)
                .Select(async i =>
                {
                    await using IDistributedSynchronizationHandle handle = await Lock(i % 2).AcquireAsync();
                    Interlocked.Increment(ref inside);
                    await Task.Yield();
                    return Interlocked.Decrement(ref inside);
                })
        );

        Assert.Equal([0], seen.Distinct());
    }

    [Fact]
    public async Task HandleLostToken_IsCanceledByALoss_AndNotByTheRelease()
    {
        IDistributedSynchronizationHandle released = await Lock(1).AcquireAsync();
        CancellationToken ofReleased = released.HandleLostToken;
        await released.DisposeAsync();
        await using IDistributedSynchronizationHandle lost = await Lock(1).AcquireAsync();

        await _cluster.Client.Work.RevokeAsync("locks", "a");

        await Eventually.TrueAsync("the holder knows", () => Task.FromResult(lost.HandleLostToken.IsCancellationRequested));
        Assert.False(ofReleased.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => released.HandleLostToken);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task HostDies_TheWaiterGetsTheLock()
    {
        IDistributedSynchronizationHandle ofDead = await Lock(1).AcquireAsync();
        ValueTask<IDistributedSynchronizationHandle> waiting = Lock(0).AcquireAsync(TestLimits.Hang);

        await _cluster.KillAsync(_cluster.Nodes[1]);

        await (await waiting).DisposeAsync();
        GC.KeepAlive(ofDead);
    }

    [Fact]
    public async Task HandleThatNobodyDisposes_IsReleasedByTheGarbageCollector()
    {
        Abandon();

        await Eventually.TrueAsync("the lock is free", async () =>
        {
            GC.Collect();
            await using IDistributedSynchronizationHandle? handle = await Lock(1).TryAcquireAsync();
            return handle is not null;
        });
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Abandon() => Lock(0).Acquire();

    private IDistributedLock Lock(int host, string name = "a") =>
        _cluster.Nodes[host].Services.GetRequiredService<IDistributedLockProvider>().CreateLock(name);
}
