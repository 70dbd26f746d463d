// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Life;

/// <summary>An output of <see cref="NodeLifeMachine"/>. <see cref="NodeLifeRunner"/> executes it.</summary>
internal abstract record NodeLifeOutput
{
    /// <summary>Load the identity of the node. Ends with Entered, NoIdentity or EntryFailed.</summary>
    internal sealed record LoadIdentity : NodeLifeOutput;

    /// <summary>Create or join a cluster. Ends with Entered or EntryFailed.</summary>
    internal sealed record CreateIdentity(EntryKind Kind) : NodeLifeOutput;

    /// <summary>Start to renew the certificate in time. <see cref="Close"/> ends this.</summary>
    internal sealed record StartRenewal : NodeLifeOutput;

    /// <summary>Renew the certificate now. Its role shows whether the node must be a manager.</summary>
    internal sealed record RenewCertificate : NodeLifeOutput;

    /// <summary>Start the agent. Ends with AgentStarted or AgentFailed.</summary>
    /// <param name="IsAlone">True if this start makes the node the only manager, so that the known managers belong to another cluster.</param>
    internal sealed record StartAgent(bool IsAlone) : NodeLifeOutput;

    /// <summary>Stop the agent. Ends with AgentStopped.</summary>
    internal sealed record StopAgent(bool EndTasks) : NodeLifeOutput;

    /// <summary>Start the manager part. Ends with ManagerStarted or ManagerFailed.</summary>
    internal sealed record StartManager : NodeLifeOutput;

    /// <summary>Cancel the start of the manager part. The start still ends with ManagerStarted or ManagerFailed.</summary>
    internal sealed record CancelManagerStart : NodeLifeOutput;

    /// <summary>Stop the manager part. Ends with ManagerStopped.</summary>
    internal sealed record StopManager : NodeLifeOutput;

    /// <summary>Delete the log and the keys of the manager. Ends with ManagerDataDeleted.</summary>
    internal sealed record DeleteManagerData : NodeLifeOutput;

    /// <summary>Request the demotion of this manager. Ends with DemotionFailed, or with a renewed certificate.</summary>
    internal sealed record Demote : NodeLifeOutput;

    /// <summary>
    /// Request the demotion of this manager, because its log is unusable. Only a leader can accept this, so the log is deleted only if the
    /// cluster works without it. Ends with NewLogRejected, or with a renewed certificate.
    /// </summary>
    internal sealed record RequestNewLog : NodeLifeOutput;

    /// <summary>Report that the request for a new log has failed. It is repeated.</summary>
    internal sealed record NewLogRejected(Exception Error) : NodeLifeOutput;

    /// <summary>Cancel all starts, renewals and searches, because the node stops or leaves.</summary>
    internal sealed record CancelAll : NodeLifeOutput;

    /// <summary>Delete the new identity of the node, because the cluster never used it.</summary>
    internal sealed record DeleteIdentity : NodeLifeOutput;

    /// <summary>Close everything that belongs to the cluster. Ends with Closed.</summary>
    /// <param name="DeletesState">True to delete the state of the cluster after that.</param>
    internal sealed record Close(bool DeletesState) : NodeLifeOutput;

    /// <summary>Use the addresses and the peers of the options again, because the node enters its cluster again.</summary>
    internal sealed record ResetOptions : NodeLifeOutput;

    /// <summary>Report that the node stops its parts without a call of the user.</summary>
    /// <param name="Reason">The reason, with what happens next or what to do.</param>
    internal sealed record Interrupted(string Reason) : NodeLifeOutput;

    /// <summary>Report the result of a call to the user.</summary>
    /// <param name="Error">The error. Null after success.</param>
    internal sealed record CallEnded(UserCall Call, Exception? Error) : NodeLifeOutput;

    /// <summary>Report that the manager part works.</summary>
    /// <param name="IsNews">True if the node is already running, so that this must be logged.</param>
    internal sealed record ManagerWorks(bool IsNews) : NodeLifeOutput;

    /// <summary>Report that the manager part does not work. The node continues as a worker.</summary>
    /// <param name="Error">The reason.</param>
    /// <param name="RetryDelay">The delay until the next attempt. Null if the manager needs a new log.</param>
    /// <param name="WasRunning">True if the manager part was running before.</param>
    internal sealed record ManagerFailed(Exception Error, TimeSpan? RetryDelay, bool WasRunning) : NodeLifeOutput;

    /// <summary>Report that the node no longer has data of a manager.</summary>
    /// <param name="IsWorker">True if the node is a worker now. False if it joins the managers again as a new member.</param>
    internal sealed record ManagerEnded(bool IsWorker) : NodeLifeOutput;

    /// <summary>Report that the managers removed this manager from the Raft group.</summary>
    internal sealed record MemberRemoved : NodeLifeOutput;

    /// <summary>Report that the node was removed from its cluster.</summary>
    internal sealed record NodeRemoved : NodeLifeOutput;
}
