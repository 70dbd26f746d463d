// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Hands granted locks to their callers. Use only from the runner's mailbox.</summary>
/// <remarks>
/// A lock with no waiter is released immediately, so a canceled wait cannot leak a lock even if the cancel command is lost.
/// </remarks>
internal sealed class LockWork() : ClaimWork(new WorkOffer { Work = ClaimIds.Locks })
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);

    // The names of held locks that were garbage collected without being disposed.
    private readonly List<string> _abandoned = [];

    /// <summary>Gets the waiting callers, by claim key.</summary>
    public Dictionary<string, LockWaiter> Waiters { get; } = new(StringComparer.Ordinal);

    // Measured from when the last hosted service stops, because other code may still hold a lock.
    public override TimeSpan ShutdownGrace => DefaultShutdownGrace;

    public override IEnumerable<string> Problems => _abandoned.Take(1).Select(DescribeAbandoned);

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        var disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (TryGrant(run, disposed) is not { } held)
        {
            return run.CreateRelease();
        }

        // An abandoned lock stays held, since its work may still be running with just the token. Poll, because a finalizer would disturb
        // simulations.
        bool isAbandoned = false;
        using (runner.Mailbox.Time.CreateTimer(_ => runner.Mailbox.Post(Check), null, CheckInterval, CheckInterval))
        {
            await disposed.Task;
        }

        _abandoned.Remove(run.Claim.Lock.Name);
        return run.CreateRelease();

        void Check()
        {
            if (!isAbandoned && !disposed.Task.IsCompleted && !held.TryGetTarget(out _))
            {
                isAbandoned = true;
                _abandoned.Add(run.Claim.Lock.Name);
                runner.Wake();
                ClaimLog.LockNotDisposed(runner.Logger, DescribeAbandoned(run.Claim.Lock.Name));

                // Nothing can dispose the lock now, so release it on cancellation, such as host shutdown.
                run.Cancellation.Token.Register(() => disposed.TrySetResult());
            }
        }
    }

    private static string DescribeAbandoned(string name) =>
        $"the lock '{name}' was never disposed, so it is still held. "
        + $"Use 'await using'. To release it now, run: swarmctl work revoke locks '{name}' (in C#: IWorkManager.RevokeAsync)";

    private WeakReference<HeldLock>? TryGrant(ClaimRun run, TaskCompletionSource disposed)
    {
        if (!Waiters.Remove(run.Claim.Key, out LockWaiter? waiter))
        {
            return null;
        }

        HeldLock? held = run.Claim.State == State.Running ? new HeldLock(run, disposed, waiter.LeaseLost) : null;
        if (!waiter.Result.TrySetResult(held) || held is null)
        {
            return null;
        }

        run.Reported = held.Released;
        run.Caller = waiter.Caller;
        return new WeakReference<HeldLock>(held);
    }

    private sealed class HeldLock(ClaimRun run, TaskCompletionSource disposed, CancellationToken leaseLost) : IClusterLock
    {
        public long FencingToken => run.Claim.FencingToken;

        public CancellationToken Lost => run.Cancellation.Token;

        public bool IsHeld => !disposed.Task.IsCompleted && run.IsHeld;

        public TaskCompletionSource<ClaimResult> Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask DisposeAsync()
        {
            disposed.TrySetResult();
            using (leaseLost.Register(() => Released.TrySetResult(new ClaimResult())))
            {
                await Released.Task;
            }
        }
    }
}

/// <summary>A caller waiting for a lock.</summary>
/// <param name="Caller">The job whose handler is waiting, or null if the caller is not a job.</param>
/// <param name="LeaseLost">Canceled when the lease that the request belongs to is lost.</param>
internal sealed record LockWaiter(ClaimRun? Caller, CancellationToken LeaseLost)
{
    /// <summary>Gets the pending result: the lock, or null if the wait timed out or the lease was lost.</summary>
    public TaskCompletionSource<IClusterLock?> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
