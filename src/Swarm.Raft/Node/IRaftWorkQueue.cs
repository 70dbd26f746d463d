// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Runs work items one at a time, in <see cref="Post"/> order. A <see cref="RaftNode"/> uses four queues: decide, write, apply and
/// snapshot. Applications use <see cref="RaftWorkQueues.CreateDedicated"/>, while simulations run all members' queues in a single loop.
/// </summary>
public interface IRaftWorkQueue
{
    /// <summary>Queues a work item, without ever running it inline. This method is thread-safe.</summary>
    /// <param name="work">The work item, which must not throw.</param>
    void Post(Action work);
}
