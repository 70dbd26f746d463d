// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>
/// Waits in real time for a test cluster to satisfy a condition, rechecking whenever the leader commits, a task starts or stops, or
/// leadership changes.
/// </summary>
/// <param name="leader">Returns the leader's store writer, or null if there is no leader.</param>
/// <param name="workload">The workload that tracks which tasks are actually running.</param>
internal sealed class TestClusterWatch(Func<StoreWriter?> leader, TestWorkload workload)
{
    // Poll for a new leader, because an election produces no commit on the old one.
    private static readonly TimeSpan LeaderCheckPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits until a condition is true.</summary>
    /// <returns>False if the wait timed out.</returns>
    public async Task<bool> WaitUntilAsync(Func<bool> condition, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(limit, TimeProvider.System);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);

        // The workload can change after the last commit, because a task is reported as RUNNING before its code runs.
        Channel<bool> changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        void Wake() => changes.Writer.TryWrite(true);
        workload.Changed += Wake;
        await using ITimer timer = TimeProvider.System.CreateTimer(_ => Wake(), null, LeaderCheckPeriod, LeaderCheckPeriod);
        StoreWriter? watched = null;
        FeedReader? reader = null;
        Task pumping = Task.CompletedTask;
        try
        {
            while (true)
            {
                if (leader() is { } current && current != watched)
                {
                    reader?.Dispose();
                    await pumping;
                    watched = current;
                    reader = current.Feed.Subscribe();
                    pumping = PumpAsync(reader, Wake);
                }

                if (condition())
                {
                    return true;
                }

                await changes.Reader.ReadAsync(stop.Token);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
        finally
        {
            workload.Changed -= Wake;
            reader?.Dispose();
            await pumping;
        }
    }

    // The condition only reads current state, so discard the changes and just wake the waiter.
    private static async Task PumpAsync(FeedReader reader, Action wake)
    {
        while (await reader.WaitAsync())
        {
            while (reader.TryRead(out _))
            {
                wake();
            }
        }
    }
}
