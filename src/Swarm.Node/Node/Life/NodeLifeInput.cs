// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Life;

/// <summary>An input of <see cref="NodeLifeMachine"/>: a call of the user, the result of an output, or an event.</summary>
internal abstract record NodeLifeInput
{
    /// <summary>
    /// The user starts the node, or lets it create or join a cluster. <see cref="NodeLifeMachine.CanEnter"/> must be true.
    /// </summary>
    /// <param name="Otherwise">The action if the node does not belong to a cluster yet.</param>
    internal sealed record Enter(EntryKind Otherwise) : NodeLifeInput
    {
        /// <summary>Gets whether this start makes the node the only manager. Then an error of its log ends the start.</summary>
        public bool ForcesNewCluster { get; init; }

        /// <summary>Gets whether the node can join again by itself, as a new node.</summary>
        public bool JoinsAgain { get; init; }

        /// <summary>Gets whether the leader removes the node by itself, if it is not reachable for some time.</summary>
        public bool IsEphemeral { get; init; }

        /// <summary>Gets whether the leader promotes a node when a manager is missing.</summary>
        public bool LeaderSelectsManagers { get; init; }

        /// <summary>Gets whether a new manager continues if the other managers do not respond in time.</summary>
        public bool WaitsForCluster { get; init; }
    }

    /// <summary>The user lets the node leave its cluster.</summary>
    /// <param name="Force">True to leave without a demotion.</param>
    internal sealed record Leave(bool Force) : NodeLifeInput;

    /// <summary>The user cancels the start, or no longer waits for the demotion. In the second case, the node stays in its cluster.</summary>
    internal sealed record Cancel(UserCall Call) : NodeLifeInput;

    /// <summary>The user stops all parts of the node, to enter the same cluster again.</summary>
    internal sealed record Pause : NodeLifeInput;

    /// <summary>The user stops the node permanently.</summary>
    internal sealed record Stop(bool EndTasks) : NodeLifeInput;

    /// <summary>The node does not belong to a cluster yet.</summary>
    internal sealed record NoIdentity : NodeLifeInput;

    /// <summary>The node has its identity in a cluster.</summary>
    /// <param name="Origin">Where the identity comes from.</param>
    /// <param name="Role">The role in its certificate.</param>
    /// <param name="HasManagerData">True if the node has data of a manager.</param>
    internal sealed record Entered(IdentityOrigin Origin, NodeRole Role, bool HasManagerData = false) : NodeLifeInput;

    /// <summary>The node could not load its identity, or could not create or join a cluster.</summary>
    internal sealed record EntryFailed(Exception Error) : NodeLifeInput;

    /// <summary>The agent is running.</summary>
    internal sealed record AgentStarted : NodeLifeInput;

    /// <summary>The agent could not start. Nothing of it is left.</summary>
    internal sealed record AgentFailed(Exception Error) : NodeLifeInput;

    internal sealed record AgentStopped : NodeLifeInput;

    /// <summary>
    /// The other managers accepted this manager, or their response was lost. So the node must keep its identity. It still receives the
    /// cluster state from them.
    /// </summary>
    internal sealed record ManagerAccepted : NodeLifeInput;

    /// <summary>The manager part is running.</summary>
    internal sealed record ManagerStarted : NodeLifeInput;

    /// <summary>The manager part could not start. Nothing of it is left.</summary>
    /// <param name="Error">The error. An <see cref="OperationCanceledException"/> if the start was cancelled.</param>
    /// <param name="KnowsOthers">True if the node knows other managers, so that it can continue as a worker.</param>
    internal sealed record ManagerFailed(Exception Error, bool KnowsOthers) : NodeLifeInput;

    /// <summary>The log of the running manager part failed.</summary>
    internal sealed record ManagerLogFailed(Exception Error) : NodeLifeInput;

    /// <summary>The manager part has stopped.</summary>
    internal sealed record ManagerStopped : NodeLifeInput;

    /// <summary>The data of the manager was deleted.</summary>
    /// <param name="Error">The error if the data could not be deleted. Null after success.</param>
    internal sealed record ManagerDataDeleted(Exception? Error = null) : NodeLifeInput;

    /// <summary>The managers removed the member of this node from the Raft group.</summary>
    /// <param name="WithNode">True if they also removed the node from the cluster.</param>
    internal sealed record MemberRemoved(bool WithNode) : NodeLifeInput;

    internal sealed record CertificateRenewed(NodeRole Role) : NodeLifeInput;

    /// <summary>The agent opened a session, so the node belongs to the cluster.</summary>
    internal sealed record SessionOpened : NodeLifeInput;

    /// <summary>A manager rejected the agent, because the node was removed from the cluster.</summary>
    internal sealed record NodeRejected : NodeLifeInput;

    /// <summary>Another program runs with the identity of this node, and has started earlier.</summary>
    internal sealed record CopyFound : NodeLifeInput;

    /// <summary>A manager rejected the agent as a copy. The other program can have ended a moment ago.</summary>
    internal sealed record RejectedAsCopy : NodeLifeInput;

    /// <summary>The machine no longer has the address that the node has selected, and has another one.</summary>
    internal sealed record AddressChanged : NodeLifeInput;

    /// <summary>An output has thrown an unexpected error.</summary>
    internal sealed record Faulted(Exception Error) : NodeLifeInput;

    /// <summary>The demotion was rejected.</summary>
    internal sealed record DemotionFailed(Exception Error) : NodeLifeInput;

    /// <summary>No leader accepted the demotion of a manager that needs a new log.</summary>
    internal sealed record NewLogRejected(Exception Error) : NodeLifeInput;

    /// <summary>Everything that belonged to the cluster is closed.</summary>
    /// <param name="Error">The first error of a part that could not close, or the reason why the state could not be deleted. Null after
    /// success.</param>
    internal sealed record Closed(Exception? Error = null) : NodeLifeInput;

    /// <summary>The time <see cref="NodeLifeMachine.NextDue"/> was reached.</summary>
    internal sealed record Ticked : NodeLifeInput;
}

/// <summary>A call of the user that waits for its result. Each has an input with the same name.</summary>
internal enum UserCall
{
    None,
    Enter,
    Leave,
    Pause,
    Stop,
}

/// <summary>The way in which a node without a cluster gets one.</summary>
internal enum EntryKind
{
    /// <summary>The node stays without a cluster.</summary>
    None,

    /// <summary>The node creates a cluster.</summary>
    Create,

    /// <summary>The node joins a cluster.</summary>
    Join,
}

/// <summary>The way in which the node got its identity at this start.</summary>
internal enum IdentityOrigin
{
    /// <summary>The node belongs to the cluster since an earlier start.</summary>
    Loaded,

    /// <summary>As <see cref="Loaded"/>, and the node was accepted as a manager before.</summary>
    LoadedAsMember,

    Created,

    /// <summary>The node joined. This also happens with <see cref="EntryKind.Create"/>, if the cluster already exists.</summary>
    Joined,
}
