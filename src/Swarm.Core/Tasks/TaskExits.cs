// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Core.Internal;

/// <summary>Converts between a task's terminal status and its outcome, so that nodes and managers agree on it. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskExits
{
    private const string Tag = "exit";
    private const string StartedTag = "started";

    /// <summary>Gets the tag that a node appends to a SHUTDOWN message for <see cref="WasStoppedBeforeStart"/>.</summary>
    public static string NotStartedTag { get; } = StatusText.CreateTag(StartedTag, "false");

    /// <summary>Gets whether the node confirmed that a run never started, or that a sandbox never became ready.</summary>
    public static bool WasStoppedBeforeStart(ClusterTaskStatus status) => StatusText.ReadTag(status.Message, StartedTag) is ["false"];

    /// <summary>Gets the outcome, exit code and message for a terminal status.</summary>
    public static TaskExit Of(ClusterTaskStatus status)
    {
        string message = status.Err.Length > 0 ? status.Err : StatusText.WithoutTags(status.Message);
        if (
            StatusText.ReadTag(status.Message, Tag) is [string first, string second]
            && int.TryParse(first, CultureInfo.InvariantCulture, out int outcome)
            && int.TryParse(second, CultureInfo.InvariantCulture, out int code)
        )
        {
            return Create((Outcome)outcome, message, code);
        }

        return status.State switch
        {
            TaskState.Complete => Create(Outcome.Exited, "", 0),
            TaskState.Shutdown or TaskState.Remove => Create(Outcome.Canceled, status.Err.Length > 0 ? status.Err : "the task was stopped"),
            TaskState.Rejected when status.GetReason() == StatusReason.TaskRejected => Create(Outcome.Canceled, message),
            TaskState.Rejected => Create(Outcome.FailedToStart, message),
            TaskState.Failed when status.Container is { ExitCode: > 0 } container && !status.HasExitedWithHost() => Create(
                Outcome.Exited,
                message,
                container.ExitCode
            ),
            _ => Create(Outcome.NodeLost, message),
        };
    }

    /// <summary>Creates a result. An exit code of -1 means that there is none.</summary>
    public static TaskExit Create(Outcome outcome, string message, int exitCode = -1) =>
        new()
        {
            Outcome = outcome,
            Message = message,
            ExitCode = exitCode,
        };

    /// <summary>Creates the tag that a node appends to the message of a FAILED status.</summary>
    public static string CreateTag(TaskExit exit) =>
        StatusText.CreateTag(
            Tag,
            ((int)exit.Outcome).ToString(CultureInfo.InvariantCulture),
            exit.ExitCode.ToString(CultureInfo.InvariantCulture)
        );
}
