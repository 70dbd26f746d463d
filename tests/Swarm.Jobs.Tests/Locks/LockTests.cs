// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests locks on full hosts, in simulated time.</summary>
public sealed class LockTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    // etcd#7483, etcd#5199: waiters must keep their order, even after a lost connection.
    [Fact]
    public void Waiters_GetTheLockInOrder_AlsoOnOneHost_AndAfterAnElection()
    {
        _world.Start();
        int[] hosts = [1, 2, 1, 1, 2];
        Task<IClusterLock>[] waiters = [.. hosts.Select(host => Acquire(host))];
        _world.Kill(_world.Machines[0]);
        long last = 0;

        for (int i = 0; i < waiters.Length; i++)
        {
            IClusterLock held = _world.Await(waiters[i]);
            _world.RunFor(5);
            Assert.Equal(i + 1, waiters.Count(static waiter => waiter.IsCompleted));
            Assert.True(held.FencingToken > last && !held.Lost.IsCancellationRequested);
            last = held.FencingToken;
            _world.Call(hosts[i], _ => held.DisposeAsync().AsTask());
        }

        Assert.Empty(_world.Claims(ClaimIds.Locks));
    }

    // etcd#6127, etcd#10811: the holder did not learn that it had lost the lock.
    [Fact]
    public void HolderLosesItsNetwork_IsNotifiedBeforeTheNextOneGetsTheLock()
    {
        _world.Start();
        IClusterLock first = _world.Await(Acquire(1));
        Task<IClusterLock> second = Acquire(2);

        _world.Network.Isolate(_world.Machines[1].Name);
        _world.Until(() => first.Lost.IsCancellationRequested);

        Assert.InRange(_world.Until(() => second.IsCompleted), 1.2, 3);
        _world.Call(1, _ => first.DisposeAsync().AsTask());
    }

    // etcd#11456, etcd#9921: the call returned a lock whose lease had expired during the wait.
    [Fact]
    public void WaiterIsPaused_DoesNotGetALockThatHasExpired()
    {
        _world.Start();
        IClusterLock first = _world.Await(Acquire(0));
        Task<IClusterLock> paused = Acquire(1);
        Task<IClusterLock> third = Acquire(2);

        _world.Machines[1].Host.Pause(TimeSpan.FromSeconds(10));
        _world.Call(0, _ => first.DisposeAsync().AsTask());
        _world.RunFor(20);

        Assert.False(paused.IsCompleted);
        IClusterLock held = _world.Await(third);
        _world.Call(2, _ => held.DisposeAsync().AsTask());
        Assert.True(_world.Await(paused).FencingToken > held.FencingToken);
    }

    // etcd#19597: the waiter kept waiting without a lease.
    [Fact]
    public void WaiterLosesItsNetwork_GetsAnError()
    {
        _world.Start();
        _world.Await(Acquire(0));
        Task<IClusterLock> waiter = Acquire(1);

        _world.Network.Isolate(_world.Machines[1].Name);

        Assert.Equal(SwarmErrorCode.Unavailable, Assert.Throws<SwarmException>(() => _world.Await(waiter)).Code);
    }

    [Fact]
    public void CanceledWait_AtAnyMoment_LeavesNoLock()
    {
        _world.Start();

        for (int milliseconds = 0; milliseconds < 30; milliseconds++)
        {
            using var cancel = new CancellationTokenSource(TimeSpan.FromMilliseconds(milliseconds), _world.Machines[1].Host.Time);
            Task<IClusterLock> wait = Acquire(1, cancel.Token);
            if (!wait.IsCanceled)
            {
                IClusterLock held = _world.Await(wait);
                _world.Call(1, _ => held.DisposeAsync().AsTask());
            }

            Assert.Empty(_world.Claims(ClaimIds.Locks));
        }
    }

    [Fact]
    public void TryAcquire_GetsOnlyAFreeLock()
    {
        _world.Start();

        Assert.NotNull(_world.Call(1, static c => c.Locks.TryAcquireAsync("import", TimeSpan.FromTicks(1))));
        Assert.NotNull(_world.Call(1, static c => c.Locks.TryAcquireAsync("Import")));
        Assert.Null(_world.Call(2, static c => c.Locks.TryAcquireAsync("import")));
        Assert.Null(_world.Call(1, static c => c.Locks.TryAcquireAsync("import", TimeSpan.FromSeconds(3))));
        _world.RunFor(1);
        Assert.Equal(2, _world.Claims(ClaimIds.Locks).Length);
    }

    [Fact]
    public void HostStops_WithALockThatNobodyDisposes_TheNextWaiterGetsIt()
    {
        _world.Start();
        IClusterLock first = _world.Await(Acquire(1));
        Task<IClusterLock> second = Acquire(2);

        _world.Stop(_world.Machines[1]);

        Assert.True(first.Lost.IsCancellationRequested);
        _world.Await(second);
    }

    private Task<IClusterLock> Acquire(int host, CancellationToken cancellationToken = default)
    {
        Task<IClusterLock> wait = _world.Begin(host, c => c.Locks.AcquireAsync("import", cancellationToken));
        _world.RunFor(0.2);
        return wait;
    }
}
