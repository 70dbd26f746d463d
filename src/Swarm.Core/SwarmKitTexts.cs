// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Messages from SwarmKit managers and Docker agents that can be recognized only by their text. All such matching is done by the pure
/// functions in this class.
/// </summary>
/// <remarks>
/// Never change these strings. Our nodes emit them in the same situations because SwarmKit and Docker tools match on some of them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SwarmKitTexts
{
    /// <summary>The error for an update based on a stale object version.</summary>
    public const string OutOfSequence = "update out of sequence";

    /// <summary>The error for an attempt to modify secret or config data.</summary>
    public const string DataImmutable = "only updates to Labels are allowed";

    /// <summary>The error for a call with a stale session ID.</summary>
    public const string SessionInvalid = "session invalid";

    /// <summary>The error for a call from a node that has no session.</summary>
    public const string NodeNotRegistered = "node not registered";

    /// <summary>The error for a message from a removed Raft member.</summary>
    public const string MemberRemoved = "raft: member was removed from the cluster";

    /// <summary>The error for a call that needs a leader while there is none.</summary>
    public const string NoLeader =
        "The swarm does not have a leader. It's possible that too few managers are online. "
        + "Make sure more than half of the managers are online.";

    /// <summary>The error prefix for a call forwarded to a manager that is not the leader.</summary>
    public const string SecondRedirect = "more than one redirect to leader from";

    /// <summary>The status message for a new task.</summary>
    public const string TaskCreated = "created";

    /// <summary>The status message for a task that has been allocated addresses but not yet scheduled.</summary>
    public const string TaskPending = "pending task scheduling";

    /// <summary>The status message for a task that has been assigned to a node.</summary>
    public const string TaskAssigned = "scheduler assigned task to node";

    /// <summary>The error prefix for a container that failed to start.</summary>
    public const string ContainerNotStarted = "starting container failed";

    /// <summary>The error prefix for a failed health check.</summary>
    public const string ContainerUnhealthy = "unhealthy container";

    /// <summary>Separates the state of a failed update from its cause.</summary>
    public const string UpdateCause = " due to ";

    /// <summary>The cause reported when a task fails during an update, followed by the task ID.</summary>
    public const string TaskFailure = "failure or early termination of task ";

    internal const string NodeReconnecting = "node is currently trying to find new manager";
    internal const string HeartbeatFailure = "heartbeat failure";
    internal const string TaskRejected = "task rejected by constraint enforcer";

    /// <summary>Gets whether an error indicates a stale object version.</summary>
    public static bool IsOutOfSequence(string error) => error.Contains(OutOfSequence, StringComparison.Ordinal);

    /// <summary>Gets whether an error indicates that secret or config data is immutable.</summary>
    public static bool IsDataImmutable(string error) => error.Contains(DataImmutable, StringComparison.Ordinal);

    /// <summary>Gets whether an error indicates that the manager does not recognize the node's session.</summary>
    public static bool IsSessionUnknown(SwarmErrorCode code, string error) =>
        (code == SwarmErrorCode.InvalidArgument && error.Contains(SessionInvalid, StringComparison.Ordinal))
        || (code == SwarmErrorCode.NotFound && error.Contains(NodeNotRegistered, StringComparison.Ordinal));

    /// <summary>Gets whether an error indicates that the caller was removed from the Raft group.</summary>
    public static bool IsMemberRemoved(SwarmErrorCode code, string error) =>
        code == SwarmErrorCode.NotFound && error.Contains("member was removed", StringComparison.Ordinal);

    /// <summary>Gets whether an error indicates that a node was removed from the cluster. A null ID matches any node.</summary>
    public static bool IsNodeRemoved(string error, string? nodeId) =>
        error.Contains($"{(nodeId is null ? "" : "node " + nodeId)} was removed from swarm", StringComparison.Ordinal);

    /// <summary>Gets whether an error indicates that a call was forwarded to a manager that is not the leader.</summary>
    public static bool IsSecondRedirect(SwarmErrorCode code, string error) =>
        code == SwarmErrorCode.ResourceExhausted && error.StartsWith(SecondRedirect, StringComparison.Ordinal);

    /// <summary>Gets whether an unassigned task's status message reports only normal progress.</summary>
    public static bool IsRoutine(ClusterTaskStatus status) => status.Message is "" or TaskCreated or TaskPending or TaskAssigned;

    /// <summary>Gets the human-readable cause of a failed update, or an empty string if none is recorded.</summary>
    public static string GetCause(UpdateStatus status) => GetTextAfter(status.Message, UpdateCause);

    internal static string? FindFailedTaskId(UpdateStatus? status) =>
        GetTextAfter(status?.Message, TaskFailure) is { Length: > 0 } id ? id : null;

    internal static StatusReason GetReason(NodeStatus? status) =>
        status?.Message switch
        {
            NodeReconnecting => StatusReason.NodeReconnecting,
            HeartbeatFailure => StatusReason.HeartbeatTimeout,
            _ => StatusReason.None,
        };

    internal static StatusReason GetReason(ClusterTaskStatus? status) =>
        status switch
        {
            { Message: TaskRejected } => StatusReason.TaskRejected,
            { Err: var error } when error.StartsWith(ContainerNotStarted, StringComparison.Ordinal) => StatusReason.ContainerNotStarted,
            _ => StatusReason.None,
        };

    private static string GetTextAfter(string? message, string words)
    {
        string text = StatusText.WithoutTags(message);
        int start = text.IndexOf(words, StringComparison.Ordinal);
        return start < 0 ? "" : text[(start + words.Length)..];
    }
}
