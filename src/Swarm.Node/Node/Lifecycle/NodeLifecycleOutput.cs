// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Lifecycle;

/// <summary>An action that <see cref="NodeLifecycleMachine"/> emits for <see cref="NodeLifecycleRunner"/> to execute.</summary>
internal abstract record NodeLifecycleOutput
{
    /// <summary>Load the node's identity. Completes with Entered, NoIdentity or EntryFailed.</summary>
    internal sealed record LoadIdentity : NodeLifecycleOutput;

    /// <summary>Create or join a cluster. Completes with Entered or EntryFailed.</summary>
    internal sealed record CreateIdentity(EntryKind Kind) : NodeLifecycleOutput;

    /// <summary>Start automatic certificate renewal, which runs until <see cref="Close"/>.</summary>
    internal sealed record StartRenewal : NodeLifecycleOutput;

    /// <summary>Renew the certificate now, to learn whether the node should still be a manager.</summary>
    internal sealed record RenewCertificate : NodeLifecycleOutput;

    /// <summary>Start the agent. Completes with AgentStarted or AgentFailed.</summary>
    /// <param name="IsOnlyManager">True if this start makes the node the only manager, so previously known managers must be ignored.</param>
    internal sealed record StartAgent(bool IsOnlyManager) : NodeLifecycleOutput;

    /// <summary>Stop the agent. Completes with AgentStopped.</summary>
    internal sealed record StopAgent(bool StopTasks) : NodeLifecycleOutput;

    /// <summary>Start the local manager. Completes with ManagerStarted or ManagerFailed.</summary>
    internal sealed record StartManager : NodeLifecycleOutput;

    /// <summary>Cancel manager startup, which still completes with ManagerStarted or ManagerFailed.</summary>
    internal sealed record CancelManagerStart : NodeLifecycleOutput;

    /// <summary>Stop the local manager. Completes with ManagerStopped.</summary>
    internal sealed record StopManager : NodeLifecycleOutput;

    /// <summary>Delete the manager's log and keys. Completes with ManagerDataDeleted.</summary>
    internal sealed record DeleteManagerData : NodeLifecycleOutput;

    /// <summary>Request this manager's demotion. Completes with DemotionFailed or a renewed certificate.</summary>
    internal sealed record Demote : NodeLifecycleOutput;

    /// <summary>
    /// Request demotion because this manager's log is unusable. Only a leader can accept, so the log is deleted only if the cluster works
    /// without it. Completes with NewLogRejected or a renewed certificate.
    /// </summary>
    internal sealed record RequestNewLog : NodeLifecycleOutput;

    /// <summary>Report that the request for a new log failed and will be retried.</summary>
    internal sealed record NewLogRejected(Exception Error) : NodeLifecycleOutput;

    /// <summary>Cancel all pending starts, renewals and discovery because the node is stopping or leaving.</summary>
    internal sealed record CancelAll : NodeLifecycleOutput;

    /// <summary>Delete the node's new identity, which the cluster never used.</summary>
    internal sealed record DeleteIdentity : NodeLifecycleOutput;

    /// <summary>Close all cluster resources. Completes with Closed.</summary>
    /// <param name="DeletesState">True to delete the local cluster state afterward.</param>
    internal sealed record Close(bool DeletesState) : NodeLifecycleOutput;

    /// <summary>Revert to the configured addresses and peers before reentering the cluster.</summary>
    internal sealed record ResetOptions : NodeLifecycleOutput;

    /// <summary>Report that the node is stopping its components without a user request.</summary>
    /// <param name="Reason">The reason, including what happens next or what to do.</param>
    internal sealed record Interrupted(string Reason) : NodeLifecycleOutput;

    /// <summary>Complete a pending user request.</summary>
    /// <param name="Error">The error, or null on success.</param>
    internal sealed record CallCompleted(UserCall Call, Exception? Error) : NodeLifecycleOutput;

    /// <summary>Report that the local manager is running.</summary>
    /// <param name="ShouldLog">True if the manager started after node startup, which should be logged.</param>
    internal sealed record ManagerRunning(bool ShouldLog) : NodeLifecycleOutput;

    /// <summary>Report that the local manager failed. The node continues as a worker.</summary>
    /// <param name="Error">The reason.</param>
    /// <param name="RetryDelay">The delay before the next attempt, or null if the manager needs a new log.</param>
    /// <param name="WasRunning">True if the manager was running when it failed.</param>
    internal sealed record ManagerFailed(Exception Error, TimeSpan? RetryDelay, bool WasRunning) : NodeLifecycleOutput;

    /// <summary>Report that the node's manager data has been deleted.</summary>
    /// <param name="IsWorker">True if the node is now a worker, or false if it will rejoin the Raft group as a new member.</param>
    internal sealed record ManagerEnded(bool IsWorker) : NodeLifecycleOutput;

    /// <summary>Report that the managers removed this manager from the Raft group.</summary>
    internal sealed record MemberRemoved : NodeLifecycleOutput;

    /// <summary>Report that the node was removed from its cluster.</summary>
    internal sealed record NodeRemoved : NodeLifecycleOutput;
}
