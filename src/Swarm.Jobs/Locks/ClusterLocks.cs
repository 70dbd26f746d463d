// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <inheritdoc/>
internal sealed class ClusterLocks(ClaimRunner runner, LockWork work) : IClusterLocks
{
    // Even a free lock's grant takes a moment to arrive, so shorter timeouts first try to acquire it without waiting.
    private static readonly TimeSpan MinReliableWait = TimeSpan.FromSeconds(1);

    private long _lastNumber;

    private TimeProvider Time => runner.Mailbox.Time;

    public async Task<IClusterLock> AcquireAsync(string name, CancellationToken cancellationToken = default)
    {
        ClaimArguments.CheckKey(name);
        return (await StartWaitAsync(name, timeout: null, cancellationToken))!;
    }

    public async Task<IClusterLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        ClaimArguments.CheckKey(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, ClaimArguments.MaxTimeout);
        if (
            timeout > TimeSpan.Zero
            && timeout < MinReliableWait
            && await TryAcquireAsync(name, TimeSpan.Zero, cancellationToken) is { } free
        )
        {
            return free;
        }

        return await StartWaitAsync(name, timeout, cancellationToken);
    }

    private async Task<IClusterLock?> StartWaitAsync(string name, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ClaimRun? caller = ClaimRun.Current;
        await runner.WaitForStartAsync(cancellationToken);
        return await runner.Mailbox.RunAsync(() => WaitAsync(name, timeout, caller, cancellationToken));
    }

    // A lock request is tied to a lease. If the lease is lost, queue again under the next one.
    private async Task<IClusterLock?> WaitAsync(string name, TimeSpan? timeout, ClaimRun? caller, CancellationToken cancellationToken)
    {
        long started = Time.GetTimestamp();
        TimeSpan? left = timeout;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            (string leaseId, CancellationToken lost) = await runner.GetLeaseAsync(cancellationToken);
            _lastNumber++;
            var claim = new Claim
            {
                Work = ClaimIds.Locks,
                Key = $"{leaseId}/{_lastNumber:x8}",
                Lock = new() { Name = name, OnlyIfFree = left <= TimeSpan.Zero },
            };
            IClusterLock? held = await WaitInQueueAsync(claim, new LockWaiter(caller, lost), left, cancellationToken);
            if (held is not null || (timeout is not null && !lost.IsCancellationRequested))
            {
                return held;
            }

            left = timeout - Time.GetElapsedTime(started);
        }
    }

    private async Task<IClusterLock?> WaitInQueueAsync(
        Claim claim,
        LockWaiter waiter,
        TimeSpan? timeout,
        CancellationToken cancellationToken
    )
    {
        var stored = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration onLoss = waiter.LeaseLost.Register(GiveUp);
        using CancellationTokenRegistration onCancellation = cancellationToken.Register(GiveUp);
        work.Waiters.Add(claim.Key, waiter);
        var target = new ClaimCommand { Work = claim.Work, Key = claim.Key };
        runner.Reports.Add(target.WithAcquireLock(claim.Lock), stored);
        try
        {
            await stored.Task;
        }
        catch (SwarmException e)
        {
            // If the lock was granted even though the call failed, the caller must still receive it, or it would never be released.
            waiter.Result.TrySetException(e);
        }

        using ITimer? timer =
            timeout > TimeSpan.Zero ? Time.CreateTimer(_ => GiveUp(), null, timeout.Value, Timeout.InfiniteTimeSpan) : null;
        using ITimer? longWait =
            waiter.Caller is null || timeout is not null
                ? null
                : Time.CreateTimer(_ => runner.Mailbox.Post(NoteWait), null, LongWaits.MinTime, Timeout.InfiniteTimeSpan);
        try
        {
            IClusterLock? held = await waiter.Result.Task;
            if (held is null)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }

            return held;
        }
        finally
        {
            runner.Waits.Remove(waiter.Result);
            if (work.Waiters.Remove(claim.Key))
            {
                runner.Reports.Report(target.WithCancel(new()));
            }
        }

        void NoteWait()
        {
            if (!waiter.Result.Task.IsCompleted)
            {
                runner.Waits.Set(waiter.Result, waiter.Caller, claim);
                runner.Wake();
            }
        }

        void GiveUp()
        {
            waiter.Result.TrySetResult(null);
            stored.TrySetResult(new ClaimResult());
        }
    }
}
