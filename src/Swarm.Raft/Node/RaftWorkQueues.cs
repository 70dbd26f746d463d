// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>
/// The work queues of a <see cref="RaftNode"/>. Each member needs its own queues. The member closes them when it stops.
/// </summary>
public sealed class RaftWorkQueues : IAsyncDisposable
{
    /// <summary>Combines work queues.</summary>
    /// <param name="deciding">Runs the Raft algorithm.</param>
    /// <param name="writing">Writes the log. It blocks while the disk works.</param>
    /// <param name="applying">Runs the state machine of the program.</param>
    /// <param name="snapshots">Writes snapshots. It can block for a long time.</param>
    public RaftWorkQueues(IRaftWorkQueue deciding, IRaftWorkQueue writing, IRaftWorkQueue applying, IRaftWorkQueue snapshots)
    {
        ArgumentNullException.ThrowIfNull(deciding);
        ArgumentNullException.ThrowIfNull(writing);
        ArgumentNullException.ThrowIfNull(applying);
        ArgumentNullException.ThrowIfNull(snapshots);
        Deciding = deciding;
        Writing = writing;
        Applying = applying;
        Snapshots = snapshots;
    }

    /// <summary>Gets the queue that runs the Raft algorithm.</summary>
    public IRaftWorkQueue Deciding { get; }

    /// <summary>Gets the queue that writes the log.</summary>
    public IRaftWorkQueue Writing { get; }

    /// <summary>Gets the queue that runs the state machine of the program.</summary>
    public IRaftWorkQueue Applying { get; }

    /// <summary>Gets the queue that writes snapshots.</summary>
    public IRaftWorkQueue Snapshots { get; }

    /// <summary>Gets the function that runs the listeners of metrics. By default, they run in the queue that measures.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<Action> RunListeners { get; init; } = static record => record();

    private IRaftWorkQueue[] All => [Snapshots, Writing, Applying, Deciding];

    /// <summary>
    /// Creates queues with dedicated threads, so the member keeps running while the thread pool is blocked.
    /// An unexpected exception in these queues stops the member, and <see cref="IRaftObserver.Failed"/> receives it.
    /// </summary>
    /// <param name="id">The id of the member, for the names of the threads.</param>
    /// <returns>New work queues.</returns>
    public static RaftWorkQueues OfThreads(ulong id) =>
        new(
            new RaftWorkQueue($"raft-{id:x}-decide", isLazy: true),
            new RaftWorkQueue($"raft-{id:x}-log"),
            new RaftWorkQueue($"raft-{id:x}-apply", isLazy: true),
            new RaftWorkQueue($"raft-{id:x}-snapshot")
        );

    /// <summary>
    /// Closes all queues that implement <see cref="IAsyncDisposable"/>. The owner of the member closes the disk after this, so no work may
    /// still use it.
    /// </summary>
    /// <returns>A task that completes when these queues are idle. Do not await it inside a queue.</returns>
    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable workQueue in All.OfType<IAsyncDisposable>())
        {
            await workQueue.DisposeAsync();
        }
    }

    /// <summary>Passes unhandled exceptions on real threads to the member. Otherwise they would end the process.</summary>
    internal void ReportUnhandledTo(Action<Exception> receiver)
    {
        foreach (RaftWorkQueue workQueue in All.OfType<RaftWorkQueue>())
        {
            workQueue.OnUnhandled = receiver;
        }
    }
}
