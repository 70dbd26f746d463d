// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Life;

/// <summary>An input to <see cref="NodeLifeMachine"/>: a user request, the result of an output, or an event.</summary>
internal abstract record NodeLifeInput
{
    /// <summary>A request to start the node, or to create or join a cluster. <see cref="NodeLifeMachine.CanEnter"/> must be true.</summary>
    /// <param name="Otherwise">What to do if the node does not belong to a cluster yet.</param>
    internal sealed record Enter(EntryKind Otherwise) : NodeLifeInput
    {
        /// <summary>Gets whether this start makes the node the only manager, in which case a log error fails startup.</summary>
        public bool ForcesNewCluster { get; init; }

        /// <summary>Gets whether the node can automatically rejoin as a new node.</summary>
        public bool JoinsAgain { get; init; }

        /// <summary>Gets whether the leader automatically removes the node once it has been unreachable for a while.</summary>
        public bool IsEphemeral { get; init; }

        /// <summary>Gets whether the leader promotes a node when a manager is missing.</summary>
        public bool LeaderSelectsManagers { get; init; }

        /// <summary>Gets whether a new manager keeps running if the other managers do not respond in time.</summary>
        public bool WaitsForCluster { get; init; }
    }

    /// <summary>A request to leave the cluster.</summary>
    /// <param name="Force">True to leave without being demoted first.</param>
    internal sealed record Leave(bool Force) : NodeLifeInput;

    /// <summary>A request to cancel startup or to stop waiting for demotion. In the latter case, the node stays in its cluster.</summary>
    internal sealed record Cancel(UserCall Call) : NodeLifeInput;

    /// <summary>A request to stop all components before reentering the same cluster.</summary>
    internal sealed record Pause : NodeLifeInput;

    /// <summary>A request to stop the node permanently.</summary>
    internal sealed record Stop(bool EndTasks) : NodeLifeInput;

    /// <summary>The node does not belong to a cluster yet.</summary>
    internal sealed record NoIdentity : NodeLifeInput;

    /// <summary>The node has obtained its cluster identity.</summary>
    /// <param name="Origin">How the identity was obtained.</param>
    /// <param name="Role">The role in its certificate.</param>
    /// <param name="HasManagerData">Whether the node has stored manager data.</param>
    internal sealed record Entered(IdentityOrigin Origin, NodeRole Role, bool HasManagerData = false) : NodeLifeInput;

    /// <summary>The node could not load its identity, or could not create or join a cluster.</summary>
    internal sealed record EntryFailed(Exception Error) : NodeLifeInput;

    /// <summary>The agent is running.</summary>
    internal sealed record AgentStarted : NodeLifeInput;

    /// <summary>The agent failed to start and has been cleaned up.</summary>
    internal sealed record AgentFailed(Exception Error) : NodeLifeInput;

    internal sealed record AgentStopped : NodeLifeInput;

    /// <summary>
    /// The other managers accepted this manager, or their response was lost, so the node must keep its identity. It is still catching up on
    /// cluster state.
    /// </summary>
    internal sealed record ManagerAccepted : NodeLifeInput;

    /// <summary>The local manager is running.</summary>
    internal sealed record ManagerStarted : NodeLifeInput;

    /// <summary>The local manager failed to start and has been cleaned up.</summary>
    /// <param name="Error">The error, which is an <see cref="OperationCanceledException"/> if the start was canceled.</param>
    /// <param name="KnowsOthers">True if the node knows other managers, so that it can continue as a worker.</param>
    internal sealed record ManagerFailed(Exception Error, bool KnowsOthers) : NodeLifeInput;

    /// <summary>The running manager's log failed.</summary>
    internal sealed record ManagerLogFailed(Exception Error) : NodeLifeInput;

    /// <summary>The local manager has stopped.</summary>
    internal sealed record ManagerStopped : NodeLifeInput;

    /// <summary>The attempt to delete the manager's data has completed.</summary>
    /// <param name="Error">The error, or null on success.</param>
    internal sealed record ManagerDataDeleted(Exception? Error = null) : NodeLifeInput;

    /// <summary>The managers removed this node from the Raft group.</summary>
    /// <param name="WithNode">True if they also removed the node from the cluster.</param>
    internal sealed record MemberRemoved(bool WithNode) : NodeLifeInput;

    internal sealed record CertificateRenewed(NodeRole Role) : NodeLifeInput;

    /// <summary>The agent opened a session, so the node belongs to the cluster.</summary>
    internal sealed record SessionOpened : NodeLifeInput;

    /// <summary>A manager rejected the agent, because the node was removed from the cluster.</summary>
    internal sealed record NodeRejected : NodeLifeInput;

    /// <summary>Another process was already running with this node's identity.</summary>
    internal sealed record CopyFound : NodeLifeInput;

    /// <summary>A manager rejected the agent as a duplicate, although the other process may have just exited.</summary>
    internal sealed record RejectedAsCopy : NodeLifeInput;

    /// <summary>The machine's address has changed from the one that the node selected.</summary>
    internal sealed record AddressChanged : NodeLifeInput;

    /// <summary>Executing an output threw an unexpected exception.</summary>
    internal sealed record Faulted(Exception Error) : NodeLifeInput;

    /// <summary>The demotion was rejected.</summary>
    internal sealed record DemotionFailed(Exception Error) : NodeLifeInput;

    /// <summary>No leader accepted the demotion of a manager that needs a new log.</summary>
    internal sealed record NewLogRejected(Exception Error) : NodeLifeInput;

    /// <summary>All cluster resources have been closed.</summary>
    /// <param name="Error">The first error from stopping a component or deleting the state, or null on success.</param>
    internal sealed record Closed(Exception? Error = null) : NodeLifeInput;

    /// <summary>The <see cref="NodeLifeMachine.NextDue"/> timer fired.</summary>
    internal sealed record Ticked : NodeLifeInput;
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
