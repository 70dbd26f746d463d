// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Lifecycle;

/// <summary>An input to <see cref="NodeLifecycleMachine"/>: a user request, the result of an output, or an event.</summary>
internal abstract record NodeLifecycleInput
{
    /// <summary>A request to start the node, or to create or join a cluster. <see cref="NodeLifecycleMachine.CanEnter"/> must be true.</summary>
    /// <param name="Fallback">What to do if the node does not belong to a cluster yet.</param>
    internal sealed record Enter(EntryKind Fallback) : NodeLifecycleInput
    {
        /// <summary>Gets whether this start makes the node the only manager, in which case a log error fails startup.</summary>
        public bool ForcesNewCluster { get; init; }

        /// <summary>Gets whether the node can automatically rejoin as a new node.</summary>
        public bool RejoinsAutomatically { get; init; }

        /// <summary>Gets whether the leader automatically removes the node once it has been unreachable for a while.</summary>
        public bool IsEphemeral { get; init; }

        /// <summary>Gets whether the leader promotes a node when a manager is missing.</summary>
        public bool LeaderSelectsManagers { get; init; }

        /// <summary>Gets whether a new manager keeps running if the other managers do not respond in time.</summary>
        public bool WaitsForCluster { get; init; }
    }

    /// <summary>A request to leave the cluster.</summary>
    /// <param name="Force">True to leave without being demoted first.</param>
    internal sealed record Leave(bool Force) : NodeLifecycleInput;

    /// <summary>A request to cancel startup or to stop waiting for demotion. In the latter case, the node stays in its cluster.</summary>
    internal sealed record Cancel(UserCall Call) : NodeLifecycleInput;

    /// <summary>A request to stop all components before reentering the same cluster.</summary>
    internal sealed record Pause : NodeLifecycleInput;

    /// <summary>A request to stop the node permanently.</summary>
    internal sealed record Stop(bool StopTasks) : NodeLifecycleInput;

    /// <summary>The node does not belong to a cluster yet.</summary>
    internal sealed record NoIdentity : NodeLifecycleInput;

    /// <summary>The node has obtained its cluster identity.</summary>
    /// <param name="Origin">How the identity was obtained.</param>
    /// <param name="Role">The role in its certificate.</param>
    /// <param name="HasManagerData">Whether the node has stored manager data.</param>
    internal sealed record Entered(IdentityOrigin Origin, NodeRole Role, bool HasManagerData = false) : NodeLifecycleInput;

    /// <summary>The node could not load its identity, or could not create or join a cluster.</summary>
    internal sealed record EntryFailed(Exception Error) : NodeLifecycleInput;

    /// <summary>The agent is running.</summary>
    internal sealed record AgentStarted : NodeLifecycleInput;

    /// <summary>The agent failed to start and has been cleaned up.</summary>
    internal sealed record AgentFailed(Exception Error) : NodeLifecycleInput;

    internal sealed record AgentStopped : NodeLifecycleInput;

    /// <summary>
    /// The other managers accepted this manager, or their response was lost, so the node must keep its identity. It is still catching up on
    /// cluster state.
    /// </summary>
    internal sealed record ManagerAccepted : NodeLifecycleInput;

    /// <summary>The local manager is running.</summary>
    internal sealed record ManagerStarted : NodeLifecycleInput;

    /// <summary>The local manager failed to start and has been cleaned up.</summary>
    /// <param name="Error">The error, which is an <see cref="OperationCanceledException"/> if the start was canceled.</param>
    /// <param name="KnowsOtherManagers">True if the node knows other managers, so that it can continue as a worker.</param>
    internal sealed record ManagerFailed(Exception Error, bool KnowsOtherManagers) : NodeLifecycleInput;

    /// <summary>The running manager's log failed.</summary>
    internal sealed record ManagerLogFailed(Exception Error) : NodeLifecycleInput;

    /// <summary>The local manager has stopped.</summary>
    internal sealed record ManagerStopped : NodeLifecycleInput;

    /// <summary>The attempt to delete the manager's data has completed.</summary>
    /// <param name="Error">The error, or null on success.</param>
    internal sealed record ManagerDataDeleted(Exception? Error = null) : NodeLifecycleInput;

    /// <summary>The managers removed this node from the Raft group.</summary>
    /// <param name="WithNode">True if they also removed the node from the cluster.</param>
    internal sealed record MemberRemoved(bool WithNode) : NodeLifecycleInput;

    internal sealed record CertificateRenewed(NodeRole Role) : NodeLifecycleInput;

    /// <summary>The agent opened a session, so the node belongs to the cluster.</summary>
    internal sealed record SessionOpened : NodeLifecycleInput;

    /// <summary>A manager rejected the agent, because the node was removed from the cluster.</summary>
    internal sealed record NodeRejected : NodeLifecycleInput;

    /// <summary>Another process was already running with this node's identity.</summary>
    internal sealed record CopyFound : NodeLifecycleInput;

    /// <summary>A manager rejected the agent as a duplicate, although the other process may have just exited.</summary>
    internal sealed record RejectedAsCopy : NodeLifecycleInput;

    /// <summary>The machine's address has changed from the one that the node selected.</summary>
    internal sealed record AddressChanged : NodeLifecycleInput;

    /// <summary>Executing an output threw an unexpected exception.</summary>
    internal sealed record Faulted(Exception Error) : NodeLifecycleInput;

    /// <summary>The demotion was rejected.</summary>
    internal sealed record DemotionFailed(Exception Error) : NodeLifecycleInput;

    /// <summary>No leader accepted the demotion of a manager that needs a new log.</summary>
    internal sealed record NewLogRejected(Exception Error) : NodeLifecycleInput;

    /// <summary>All cluster resources have been closed.</summary>
    /// <param name="Error">The first error from stopping a component or deleting the state, or null on success.</param>
    internal sealed record Closed(Exception? Error = null) : NodeLifecycleInput;

    /// <summary>The <see cref="NodeLifecycleMachine.NextDue"/> timer fired.</summary>
    internal sealed record Ticked : NodeLifecycleInput;
}

/// <summary>A user request that is awaiting its result. Each corresponds to the input of the same name.</summary>
internal enum UserCall
{
    None,
    Enter,
    Leave,
    Pause,
    Stop,
}

/// <summary>What a node does when it has no cluster.</summary>
internal enum EntryKind
{
    /// <summary>The node runs without a cluster.</summary>
    None,

    /// <summary>The node creates a cluster.</summary>
    Create,

    /// <summary>The node joins a cluster.</summary>
    Join,
}

/// <summary>How the node obtained its identity during this start.</summary>
internal enum IdentityOrigin
{
    /// <summary>The identity was saved by a previous run.</summary>
    Loaded,

    /// <summary>Like <see cref="Loaded"/>, for a node that was previously accepted as a manager.</summary>
    LoadedAsMember,

    Created,

    /// <summary>The node joined. This also happens with <see cref="EntryKind.Create"/>, if the cluster already exists.</summary>
    Joined,
}
