// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Hosting;

/// <summary>Gives granted locks to their callers. Belongs to the mailbox of the runner.</summary>
/// <remarks>A lock without a caller is released at once. So a cancelled wait leaves no lock behind, also if its cancellation is lost.</remarks>
internal sealed class LockWork() : ClaimWork(new WorkOffer { Work = ClaimIds.Locks })
{
    /// <summary>Gets the callers, by the keys of their claims.</summary>
    public Dictionary<string, LockWaiter> Waiters { get; } = new(StringComparer.Ordinal);

    // It counts from the stop of the last service. Code outside of the services can still hold a lock.
    public override TimeSpan ShutdownGrace => DefaultShutdownGrace;

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        if (Waiters.Remove(run.Claim.Key, out LockWaiter? waiter))
        {
            HeldLock? held = run.Claim.State == State.Running ? new HeldLock(run, waiter.LeaseLost) : null;
            if (waiter.Result.TrySetResult(held) && held is not null)
            {
                run.Reported = held.Released;
                run.Caller = waiter.Caller;
                await held.Disposed.Task;
            }
        }

        return run.CreateReport(ClaimAction.Released);
    }

    private sealed class HeldLock(ClaimRun run, CancellationToken leaseLost) : IClusterLock
    {
        public long FencingToken => run.Claim.FencingToken;

        public CancellationToken Lost => run.Cancellation.Token;

        public bool IsHeld => !Disposed.Task.IsCompleted && run.IsHeld;

        public TaskCompletionSource Disposed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<ClaimResult> Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask DisposeAsync()
        {
            Disposed.TrySetResult();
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
