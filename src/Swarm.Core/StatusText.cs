// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that read and write machine-readable tags in status messages.</summary>
/// <remarks>
/// SwarmKit's status types have no field for a reason code, so tags are appended to the message: <c>the host is stopping
/// [swarm.reason=node-stopping]</c>. Code depends only on the tags, which leaves the wording free to change. For untagged messages from
/// SwarmKit, see <see cref="SwarmKitTexts"/>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StatusText
{
    private const string TagStart = " [swarm.";
    private const string ReasonTag = "reason";
    private const string TaskTag = "task";

    // Never change these codes. They are persisted, and read by nodes running other versions.
    private static readonly Dictionary<StatusReason, string> Codes = new()
    {
        [StatusReason.NodeStopping] = "node-stopping",
        [StatusReason.NodeRestarting] = "node-restarting",
        [StatusReason.NodeExited] = "node-ended",
        [StatusReason.TaskExitedWithMachine] = "task-ended-with-machine",
        [StatusReason.TaskExitedWithNode] = "task-ended-with-node",
        [StatusReason.DataGone] = "data-gone",
        [StatusReason.ImageMissing] = "image-missing",
        [StatusReason.ImageDenied] = "image-denied",
        [StatusReason.ImageNotFound] = "image-not-found",
        [StatusReason.CommandNotFound] = "command-not-found",
        [StatusReason.Unsupported] = "unsupported",
        [StatusReason.ContainerUnhealthy] = "container-unhealthy",
        [StatusReason.CanariesStarting] = "canaries-start",
        [StatusReason.CanariesAwaitingPromotion] = "canaries-wait",
        [StatusReason.CanariesPromoted] = "canaries-promoted",
        [StatusReason.UpdateFromZero] = "update-from-zero",
        [StatusReason.RolledBackBeforeBackup] = "rolled-back-before-backup",
    };

    private static readonly Dictionary<string, StatusReason> Reasons = Codes.ToDictionary(
        static entry => entry.Value,
        static entry => entry.Key,
        StringComparer.Ordinal
    );

    /// <summary>Creates the standard message for a node or update reason, or for <see cref="StatusReason.TaskRejected"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The reason has no standard message.</exception>
    public static string Create(StatusReason reason) => Create(Describe(reason), reason);

    /// <summary>Creates a message tagged with a reason. The text is sanitized so that untrusted input cannot forge a tag.</summary>
    public static string Create(string text, StatusReason reason = StatusReason.None)
    {
        string safe = text.Replace(TagStart, " [swarm ", StringComparison.Ordinal);
        return Codes.TryGetValue(reason, out string? code) ? safe + CreateTag(ReasonTag, code) : safe;
    }

    /// <summary>Creates the message for a failed update.</summary>
    /// <param name="text">A description of the failure.</param>
    /// <param name="taskId">The ID of the task that caused the failure, or null.</param>
    public static string CreateFailure(string text, string? taskId) => Create(text) + (taskId is null ? "" : CreateTag(TaskTag, taskId));

    /// <summary>Creates a tag to append to a message, or an empty string if there are no values.</summary>
    public static string CreateTag(string name, params IReadOnlyList<string> values) =>
        values.Count == 0 ? "" : $"{TagStart}{name}={string.Join(',', values.Select(Escape))}]";

    /// <summary>Gets a tag's values, or an empty array if the tag is absent.</summary>
    public static string[] ReadTag(string? message, string name)
    {
        if (message is null || !message.Contains(TagStart, StringComparison.Ordinal))
        {
            return [];
        }

        string prefix = $"{TagStart}{name}=";
        int start = message.LastIndexOf(prefix, StringComparison.Ordinal);
        int end = start < 0 ? -1 : message.IndexOf(']', start);
        return end < 0 ? [] : Array.ConvertAll(message[(start + prefix.Length)..end].Split(','), Uri.UnescapeDataString);
    }

    /// <summary>Gets the reason for a node's status.</summary>
    public static StatusReason GetReason(this NodeStatus? status) => FindReason(status?.Message) ?? SwarmKitTexts.GetReason(status);

    /// <summary>Gets the reason for a task's status.</summary>
    public static StatusReason GetReason(this ClusterTaskStatus? status) => FindReason(status?.Message) ?? SwarmKitTexts.GetReason(status);

    /// <summary>Gets the reason for an update's status.</summary>
    public static StatusReason GetReason(this UpdateStatus? status) => FindReason(status?.Message) ?? StatusReason.None;

    /// <summary>Gets the ID of the task that caused an update to fail, or null if none is recorded.</summary>
    public static string? GetFailedTaskId(this UpdateStatus? status) =>
        ReadTag(status?.Message, TaskTag) is [string id] ? id : SwarmKitTexts.FindFailedTaskId(status);

    /// <summary>Strips the tags from a message for display.</summary>
    public static string WithoutTags(string? message)
    {
        // Keep any text that was appended after a tag.
        string[] parts = (message ?? "").Split(TagStart);
        return parts[0] + string.Concat(parts.Skip(1).Select(static part => part[(part.IndexOf(']', StringComparison.Ordinal) + 1)..]));
    }

    /// <summary>Gets whether a task stopped because its machine or node process restarted.</summary>
    public static bool HasExitedWithHost(this ClusterTaskStatus? status) =>
        status.GetReason() is StatusReason.TaskExitedWithNode or StatusReason.TaskExitedWithMachine;

    /// <summary>Gets the standard message for a reason, without tags.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The reason has no standard message because its details vary.</exception>
    public static string Describe(StatusReason reason) =>
        reason switch
        {
            StatusReason.NodeStopping => "the host is stopping",
            StatusReason.NodeRestarting => "the node is restarting",
            StatusReason.NodeReconnecting => SwarmKitTexts.NodeReconnecting,
            StatusReason.NodeExited => "the node process appears to have exited",
            StatusReason.HeartbeatTimeout => SwarmKitTexts.HeartbeatFailure,
            StatusReason.TaskRejected => SwarmKitTexts.TaskRejected,
            StatusReason.TaskExitedWithMachine => "the task stopped because its machine restarted",
            StatusReason.TaskExitedWithNode => "the work stopped because its node process restarted",
            StatusReason.CanariesStarting => "update in progress: starting canaries",
            StatusReason.CanariesAwaitingPromotion => "update in progress: the canaries are running and awaiting promotion",
            StatusReason.CanariesPromoted => "update in progress: the canaries were promoted",
            StatusReason.UpdateFromZero => "update in progress: the first tasks are testing the new spec",
            StatusReason.RolledBackBeforeBackup => "rollback completed before the backup",
            _ => throw new ArgumentOutOfRangeException(nameof(reason)),
        };

    private static StatusReason? FindReason(string? message) =>
        ReadTag(message, ReasonTag) is [string code] ? Reasons.GetValueOrDefault(code) : null;

    private static string Escape(string value) =>
        string.Concat(value.Select(static c => c is '%' or ',' or '[' or ']' ? Uri.HexEscape(c) : c.ToString()));
}
