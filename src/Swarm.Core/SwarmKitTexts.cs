// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The texts of SwarmKit's managers and of Docker's agents that have no code. Only this class reads them. Pure functions.</summary>
/// <remarks>Our nodes write the same words in the same situations, because SwarmKit and Docker's tools compare some. Never change one.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SwarmKitTexts
{
    /// <summary>The error for an update with an old version of its object.</summary>
    public const string OutOfSequence = "update out of sequence";

    /// <summary>The error for a change of the data of a secret or a config.</summary>
    public const string DataFixed = "only updates to Labels are allowed";

    /// <summary>The error for a call with the id of an old session.</summary>
    public const string SessionInvalid = "session invalid";

    /// <summary>The error for a call of a node without a session.</summary>
    public const string NodeNotRegistered = "node not registered";

    /// <summary>The error for a message of a removed Raft member.</summary>
    public const string MemberRemoved = "raft: member was removed from the cluster";

    /// <summary>The start of the error for a forwarded call that has reached a manager that is not the leader.</summary>
    public const string SecondRedirect = "more than one redirect to leader from";

    /// <summary>The message of a new task.</summary>
    public const string TaskCreated = "created";

    /// <summary>The message of a task that has its addresses, but no node.</summary>
    public const string TaskPending = "pending task scheduling";

    /// <summary>The message of a task for which the scheduler has selected a node.</summary>
    public const string TaskAssigned = "scheduler assigned task to node";

    /// <summary>The start of the error of a task whose container did not start.</summary>
    public const string ContainerNotStarted = "starting container failed";

    /// <summary>The start of the error of a task whose health check has failed.</summary>
    public const string ContainerUnhealthy = "unhealthy container";

    /// <summary>Separates the state of a failed update from its cause.</summary>
    public const string UpdateCause = " due to ";

    /// <summary>The cause of an update whose task has failed. The id of the task follows.</summary>
    public const string TaskFailure = "failure or early termination of task ";

    internal const string NodeReconnecting = "node is currently trying to find new manager";
    internal const string NodeSilent = "heartbeat failure";
    internal const string TaskRejected = "task rejected by constraint enforcer";

    /// <summary>Gets whether an error says that an update had an old version of its object.</summary>
    public static bool IsOutOfSequence(string error) => error.Contains(OutOfSequence, StringComparison.Ordinal);

    /// <summary>Gets whether an error says that the data of a secret or a config cannot change.</summary>
    public static bool IsDataFixed(string error) => error.Contains(DataFixed, StringComparison.Ordinal);

    /// <summary>Gets whether an error says that a manager does not know the session of a node.</summary>
    public static bool IsSessionUnknown(SwarmErrorCode code, string error) =>
        (code == SwarmErrorCode.InvalidArgument && error.Contains(SessionInvalid, StringComparison.Ordinal))
        || (code == SwarmErrorCode.NotFound && error.Contains(NodeNotRegistered, StringComparison.Ordinal));

    /// <summary>Gets whether an error says that the calling member was removed from the Raft group.</summary>
    public static bool IsMemberRemoved(SwarmErrorCode code, string error) =>
        code == SwarmErrorCode.NotFound && error.Contains("member was removed", StringComparison.Ordinal);

    /// <summary>Gets whether an error says that a node was removed from the cluster. Without an id, it can be any node.</summary>
    public static bool IsNodeRemoved(string error, string? nodeId) =>
        error.Contains($"{(nodeId is null ? "" : "node " + nodeId)} was removed from swarm", StringComparison.Ordinal);

    /// <summary>Gets whether an error says that a forwarded call has reached a manager that is not the leader.</summary>
    public static bool IsSecondRedirect(SwarmErrorCode code, string error) =>
        code == SwarmErrorCode.ResourceExhausted && error.StartsWith(SecondRedirect, StringComparison.Ordinal);

    /// <summary>Gets whether the message of a task without a node only says that everything is normal.</summary>
    public static bool IsRoutine(ClusterTaskStatus status) => status.Message is "" or TaskCreated or TaskPending or TaskAssigned;

    /// <summary>Gets the cause of a failed update, for people. Empty if the status has none.</summary>
    public static string GetCause(UpdateStatus status) => GetTextAfter(status.Message, UpdateCause);

    internal static string? FindFailedTaskId(UpdateStatus? status) =>
        GetTextAfter(status?.Message, TaskFailure) is { Length: > 0 } id ? id : null;

    internal static StatusReason GetReason(NodeStatus? status) =>
        status?.Message switch
        {
            NodeReconnecting => StatusReason.NodeReconnecting,
            NodeSilent => StatusReason.NodeSilent,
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
