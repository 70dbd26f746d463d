// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Advances the fake clock of an in-process cluster in small steps. After each step, it waits until the cluster is idle. So each timer
/// fires at its own time. Call one method at a time.
/// </summary>
/// <param name="mailboxes">The mailboxes of the cluster.</param>
/// <param name="advance">Advances the clock; null for a real clock.</param>
internal sealed class TestClusterClock(TestClusterMailboxes mailboxes, Action<TimeSpan>? advance)
{
    // Shorter than the timeouts of nodes. Otherwise a timeout could fire before the other side can respond.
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
    /// <returns>False if the condition was not true within the limit.</returns>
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

    /// <summary>Runs some work of a node, and advances a fake clock until the work is complete.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        if (!IsFake)
        {
            await work();
            return;
        }

        // The work runs in a mailbox of the cluster, so that each step waits for it. Otherwise the clock would advance further than the
        // work needs.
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
            // The real clock limits how long a test can wait.
            try
            {
                await idle.WaitAsync(IdleTimeout, TimeProvider.System, cancellationToken);
            }
            catch (TimeoutException e)
            {
                throw new TimeoutException(
                    $"The cluster was not idle within {IdleTimeout.TotalMinutes} min of real time. The work of a mailbox is blocked, threw "
                        + "an exception, or never ends. The mailboxes with the most work items since the last idle moment: "
                        + $"{mailboxes.DescribeWork()}.",
                    e
                );
            }
        }
    }
}
