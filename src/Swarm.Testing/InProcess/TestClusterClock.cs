// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Advances an in-process cluster's fake clock in small steps, waiting for the cluster to go idle after each so that timers fire on
/// schedule. Do not call its methods concurrently.
/// </summary>
/// <param name="mailboxes">The cluster's mailboxes.</param>
/// <param name="advance">A callback that advances the clock, or null for a real clock.</param>
internal sealed class TestClusterClock(TestClusterMailboxes mailboxes, Action<TimeSpan>? advance)
{
    // Must be shorter than node timeouts, or one could fire before the peer can respond.
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Gets whether the cluster uses a fake clock.</summary>
    public bool IsFake => advance is not null;

    public async Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        await WaitForIdleAsync(cancellationToken);
        for (TimeSpan remaining = duration; remaining > TimeSpan.Zero; remaining -= Step)
        {
            await StepAsync(remaining < Step ? remaining : Step, cancellationToken);
        }
    }

    /// <summary>Advances the clock until a condition is true.</summary>
    /// <returns>False if the wait timed out.</returns>
    public async Task<bool> WaitUntilAsync(Func<bool> condition, TimeSpan limit, CancellationToken cancellationToken = default)
    {
        await WaitForIdleAsync(cancellationToken);
        for (TimeSpan passed = TimeSpan.Zero; !condition(); passed += Step)
        {
            if (passed >= limit)
            {
                return false;
            }

            await StepAsync(Step, cancellationToken);
        }

        return true;
    }

    /// <summary>Runs a node operation, advancing the fake clock (if any) until it completes.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        if (!IsFake)
        {
            await work();
            return;
        }

        // Run on a cluster mailbox so that each step waits for the work. Otherwise the clock would overshoot.
        Task running = mailboxes.Create("clock").RunAsync(work);
        await WaitUntilAsync(() => running.IsCompleted, TimeSpan.MaxValue);
        await running;
    }

    private Task StepAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        advance!(duration);
        return WaitForIdleAsync(cancellationToken);
    }

    private async Task WaitForIdleAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Task idle = mailboxes.WaitForIdleAsync();
        if (!idle.IsCompleted)
        {
            // Time out on the real clock so that the test can't hang.
            try
            {
                await idle.WaitAsync(IdleTimeout, TimeProvider.System, cancellationToken);
            }
            catch (TimeoutException e)
            {
                throw new TimeoutException(
                    $"The cluster did not become idle within {IdleTimeout.TotalMinutes} min of real time. "
                        + "A mailbox work item is blocked, threw an exception, or never completes. "
                        + $"Busiest mailboxes since the cluster was last idle: {mailboxes.DescribeWork()}.",
                    e
                );
            }
        }
    }
}
