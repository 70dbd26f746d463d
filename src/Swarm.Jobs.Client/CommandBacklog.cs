// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Jobs.Internal;

/// <summary>Limits the commands that a host or client has queued for the leader. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CommandBacklog(TimeProvider time)
{
    private const int MaxLength = 100_000;
    private const string Overloaded =
        "jobs are being enqueued faster than the cluster can store them, so this one was not stored. "
        + "Try again later, and await earlier calls or use EnqueueManyAsync";

    private readonly BacklogLimit _limit = new(5 * ClaimLimits.MaxBatch, time);

    /// <summary>Gets the error for any new command, if the queue has reached its fixed maximum.</summary>
    public static SwarmException? RejectIfFull(int length) =>
        length < MaxLength
            ? null
            : LoadShedding.Reject("enqueue", $"{MaxLength} calls are waiting for the leader. Await earlier calls before starting more");

    /// <summary>Gets the error for a new job, if it must be shed. Locks and management calls are never shed.</summary>
    public SwarmException? RejectIfOverloaded(int length) => _limit.TryAdd(length) ? null : LoadShedding.Reject("enqueue", Overloaded);

    /// <inheritdoc cref="BacklogLimit.OnWaited"/>
    public void OnWaited(TimeSpan wait, int backlog) => _limit.OnWaited(wait, backlog);
}
