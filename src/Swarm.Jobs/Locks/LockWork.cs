// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Gives granted locks to their callers. Belongs to the mailbox of the runner.</summary>
/// <remarks>A lock without a caller is released at once. So a cancelled wait leaves no lock behind, also if its cancellation is lost.</remarks>
internal sealed class LockWork() : ClaimWork(new WorkOffer { Work = ClaimIds.Locks })
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);

    // The names of the held locks whose objects the garbage collector has collected.
    private readonly List<string> _abandoned = [];

    /// <summary>Gets the callers, by the keys of their claims.</summary>
    public Dictionary<string, LockWaiter> Waiters { get; } = new(StringComparer.Ordinal);

    // It counts from the stop of the last service. Code outside of the services can still hold a lock.
    public override TimeSpan ShutdownGrace => DefaultShutdownGrace;

    public override IEnumerable<string> Problems => _abandoned.Take(1).Select(DescribeAbandoned);

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        var disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (TryGrant(run, disposed) is not { } held)
        {
            return run.CreateRelease();
        }

        // It stays held, because its work can still run with only its token. A finalizer would disturb simulations.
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

                // Nobody else can end it, for example at the stop of the host.
                run.Cancellation.Token.Register(() => disposed.TrySetResult());
            }
        }
    }

    private static string DescribeAbandoned(string name) =>
        $"nobody has disposed the lock '{name}', so it stays held. Use 'await using'. To free it now, run: swarmctl work revoke locks '{name}'";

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

/// <summary>A caller that waits for a lock.</summary>
/// <param name="Caller">The job whose handler waits. Null for other code.</param>
/// <param name="LeaseLost">Cancelled when the lease of the wait is lost.</param>
internal sealed record LockWaiter(ClaimRun? Caller, CancellationToken LeaseLost)
{
    /// <summary>Gets the lock. Null if it was not free in time, or if the lease was lost.</summary>
    public TaskCompletionSource<IClusterLock?> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
