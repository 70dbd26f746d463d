// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Runs one piece of work at a time, in the order of the calls to <see cref="Post"/>. A <see cref="RaftNode"/> uses four queues: decide,
/// write, apply, and write snapshots. Programs use <see cref="RaftWorkQueues.OfThreads"/>. A simulation runs the queues of all members in one
/// loop.
/// </summary>
public interface IRaftWorkQueue
{
    /// <summary>Adds a piece of work to the queue. It never runs during this call. Thread-safe.</summary>
    /// <param name="work">The work. It must not throw.</param>
    void Post(Action work);
}
