// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>
/// The work queues used by a <see cref="RaftNode"/>. They cannot be shared between members, and are closed when the member is disposed.
/// </summary>
public sealed class RaftWorkQueues : IAsyncDisposable
{
    /// <summary>Initializes a new instance with the given queues.</summary>
    /// <param name="deciding">Runs the Raft algorithm.</param>
    /// <param name="writing">Writes the log, blocking on disk I/O.</param>
    /// <param name="applying">Runs the application's state machine.</param>
    /// <param name="snapshots">Writes snapshots, which can block for a long time.</param>
    public RaftWorkQueues(IRaftWorkQueue deciding, IRaftWorkQueue writing, IRaftWorkQueue applying, IRaftWorkQueue snapshots)
    {
        ArgumentNullException.ThrowIfNull(deciding);
        ArgumentNullException.ThrowIfNull(writing);
        ArgumentNullException.ThrowIfNull(applying);
        ArgumentNullException.ThrowIfNull(snapshots);
        Consensus = deciding;
        Storage = writing;
        StateMachine = applying;
        Snapshots = snapshots;
    }

    /// <summary>Gets the queue that runs the Raft algorithm.</summary>
    public IRaftWorkQueue Consensus { get; }

    /// <summary>Gets the queue that writes the log.</summary>
    public IRaftWorkQueue Storage { get; }

    /// <summary>Gets the queue that runs the application's state machine.</summary>
    public IRaftWorkQueue StateMachine { get; }

    /// <summary>Gets the queue that writes snapshots.</summary>
    public IRaftWorkQueue Snapshots { get; }

    /// <summary>
    /// Gets the delegate that dispatches metric listeners. By default, they run inline on the queue that records the measurement.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<Action> DispatchListeners { get; init; } = static record => record();

    private IRaftWorkQueue[] All => [Snapshots, Storage, StateMachine, Consensus];

    /// <summary>
    /// Creates queues with dedicated threads, so the member keeps running during thread pool starvation. An unhandled exception on a queue
    /// stops the member and is reported to <see cref="IRaftObserver.Failed"/>.
    /// </summary>
    /// <param name="id">The member's id, used in thread names.</param>
    /// <returns>New work queues.</returns>
    public static RaftWorkQueues CreateDedicated(ulong id) =>
        new(
            new RaftWorkQueue($"raft-{id:x}-decide", isLazy: true),
            new RaftWorkQueue($"raft-{id:x}-log"),
            new RaftWorkQueue($"raft-{id:x}-apply", isLazy: true),
            new RaftWorkQueue($"raft-{id:x}-snapshot")
        );

    /// <summary>
    /// Closes all queues that implement <see cref="IAsyncDisposable"/> and waits for them to drain, so that the storage can be closed
    /// safely.
    /// </summary>
    /// <returns>A task that completes when the queues are idle. Do not await it from a work item.</returns>
    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable workQueue in All.OfType<IAsyncDisposable>())
        {
            await workQueue.DisposeAsync();
        }
    }

    /// <summary>Routes unhandled exceptions on dedicated threads to the member, so that they don't crash the process.</summary>
    internal void ReportUnhandledTo(Action<Exception> receiver)
    {
        foreach (RaftWorkQueue workQueue in All.OfType<RaftWorkQueue>())
        {
            workQueue.OnUnhandled = receiver;
        }
    }
}
