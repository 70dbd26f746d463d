// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The parts that a <see cref="RaftNode"/> connects. They belong to one member.</summary>
public sealed class RaftNodeParts
{
    /// <summary>Gets the storage of the log and the snapshots. The caller disposes it, after the member.</summary>
    public required IRaftStorage Storage { get; init; }

    /// <summary>Gets the state machine of the application.</summary>
    public required IRaftStateMachine StateMachine { get; init; }

    /// <summary>Gets the transport that sends messages to the other members.</summary>
    public required IRaftTransport Transport { get; init; }

    /// <summary>Gets the observer that receives changes of the leadership, and errors. Null by default: no observer.</summary>
    public IRaftObserver? Observer { get; init; }

    /// <summary>Gets the work queues. Null by default: new queues with their own threads (<see cref="RaftWorkQueues.OfThreads"/>).</summary>
    public RaftWorkQueues? WorkQueues { get; init; }

    /// <summary>Gets the clock. Null by default: the clock of the system.</summary>
    public TimeProvider? Time { get; init; }
}
