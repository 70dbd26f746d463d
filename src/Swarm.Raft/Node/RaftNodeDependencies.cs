// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The dependencies of a <see cref="RaftNode"/>. Do not share them between members.</summary>
public sealed class RaftNodeDependencies
{
    /// <summary>Gets the log and snapshot storage. The caller must dispose it after disposing the member.</summary>
    public required IRaftStorage Storage { get; init; }

    /// <summary>Gets the application's state machine.</summary>
    public required IRaftStateMachine StateMachine { get; init; }

    /// <summary>Gets the transport that sends messages to the other members.</summary>
    public required IRaftTransport Transport { get; init; }

    /// <summary>Gets an optional observer for leadership changes and errors.</summary>
    public IRaftObserver? Observer { get; init; }

    /// <summary>Gets the work queues, or null (the default) to use dedicated threads (<see cref="RaftWorkQueues.CreateDedicated"/>).</summary>
    public RaftWorkQueues? WorkQueues { get; init; }

    /// <summary>Gets the time provider, or null (the default) to use the system clock.</summary>
    public TimeProvider? Time { get; init; }
}
