// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The service labels that tell a node how to start and supervise a task. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskSettings
{
    /// <summary>How long the task may run, such as <c>1m30s</c>.</summary>
    public const string TimeoutLabel = "swarm.ext.v1.timeout";

    /// <summary>If present, the node prepares the task and holds it at READY until a client delivers its input.</summary>
    public const string HoldLabel = "swarm.ext.v1.hold";

    /// <summary>How many bytes of each output stream the node captures.</summary>
    public const string MaxOutputLabel = "swarm.ext.v1.max-output";

    /// <summary>A TCP port that must accept a connection before the task is RUNNING.</summary>
    public const string ReadyPortLabel = "swarm.ext.v1.ready-port";

    /// <summary>How long a container outlives its node. Managers set it from a sandbox's lifetime.</summary>
    public const string LeaseLabel = "swarm.ext.v1.lease";

    /// <summary>If present, a run's standard input stays open until a client closes it.</summary>
    public const string OpenInputLabel = "swarm.ext.v1.open-input";

    /// <summary>If present, the task's container is stopped and kept when the task ends, so that another task can resume it.</summary>
    public const string SuspendableLabel = "swarm.ext.v1.suspendable";

    /// <summary>The ID of the task whose container this task starts again. Only managers set it.</summary>
    public const string ResumesLabel = "swarm.ext.v1.resumes";

    /// <summary>The maximum output limit: 1 GiB.</summary>
    public const long MaxOutputBytes = 1L << 30;

    /// <summary>The maximum size of standard input: 64 MiB.</summary>
    public const int MaxInputBytes = 64 << 20;

    internal const string AllowedDomainsLabel = "swarm.ext.v1.allowed-domains";

    /// <summary>The longest timeout: 30 days.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);

    /// <summary>Gets whether a task runs work without a service, so that nothing will replace it.</summary>
    public static bool IsStandalone(ClusterTask task) =>
        task.ServiceId.Length == 0 && task.ServiceAnnotations is not null && task.Spec?.Attachment is null;

    /// <summary>Gets whether a task keeps running while its node restarts, because nothing would replace it.</summary>
    public static bool OutlivesNode(ClusterTask task) =>
        (IsStandalone(task) || task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None)
        && RuntimeNames.Get(task.Spec) is not (RuntimeNames.InProcess or RuntimeNames.NetworkCheck);

    /// <summary>Gets whether a task waits for a client to start it.</summary>
    public static bool IsHeld(ClusterTask task) => Get(task, HoldLabel) is not null;

    /// <summary>Gets a task's output limit, or null if its output is not captured.</summary>
    public static long? GetMaxOutput(ClusterTask task) =>
        long.TryParse(Get(task, MaxOutputLabel), NumberStyles.None, CultureInfo.InvariantCulture, out long bytes) ? bytes : null;

    /// <summary>Gets a task's readiness port, if any.</summary>
    public static int? GetReadyPort(ClusterTask task) =>
        ushort.TryParse(Get(task, ReadyPortLabel), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) ? port : null;

    /// <summary>Gets a task's timeout, if it has a valid one.</summary>
    public static TimeSpan? GetTimeout(ClusterTask task) => ParseTimeout(Get(task, TimeoutLabel));

    /// <summary>Gets how long a task's container outlives its node, if that is limited.</summary>
    public static TimeSpan? GetLease(ClusterTask task) => ParseTimeout(Get(task, LeaseLabel));

    /// <summary>Gets whether a container stops with its main program. A sandbox that merely inherits its image's command doesn't.</summary>
    public static bool DependsOnProgram(ClusterTask task) =>
        task.Spec.Container.Command.Count + task.Spec.Container.Args.Count > 0
        || GetLease(task) is null
        || (GetMaxOutput(task) ?? GetReadyPort(task)) is not null;

    /// <summary>Gets whether a run's standard input stays open.</summary>
    public static bool HasOpenInput(ClusterTask task) => Get(task, OpenInputLabel) is not null;

    /// <summary>Gets whether a task's container is stopped and kept when the task ends.</summary>
    public static bool IsSuspendable(ClusterTask task) => Get(task, SuspendableLabel) is not null;

    /// <summary>Gets the ID of the task whose container a task starts again, or null if it has its own.</summary>
    public static string? GetResumedTaskId(ClusterTask task) => Get(task, ResumesLabel);

    /// <summary>Gets whether a task owns the files of a sandbox that can be suspended, whether or not it is running.</summary>
    public static bool KeepsFiles(ClusterTask task) =>
        IsSuspendable(task) && GetResumedTaskId(task) is null && task.DesiredState < TaskState.Remove;

    /// <summary>Validates the labels of a service or a standalone task.</summary>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value, or requires a standalone task.</exception>
    public static void Validate(Annotations? annotations, bool isStandalone)
    {
        Check(TimeoutLabel, true, static text => ParseTimeout(text) is not null, "a positive duration of up to 720h, such as 1m30s");
        Check(LeaseLabel, isStandalone, static text => ParseTimeout(text) is not null, "a positive duration of up to 720h");
        Check(OpenInputLabel, isStandalone, static text => text == "true", "true");
        Check(AllowedDomainsLabel, isStandalone, static _ => true, "a list of domains");
        Check(SuspendableLabel, isStandalone, static text => text == "true", "true");
        Check(ResumesLabel, isStandalone, static text => text.Length > 0, "a task ID");
        Check(HoldLabel, isStandalone, static text => text == "true", "true");
        Check(
            MaxOutputLabel,
            isStandalone,
            static text => LabelValues.ParseNumber(text, (int)MaxOutputBytes) is not null,
            "a byte count of up to 1 GiB"
        );
        Check(ReadyPortLabel, isStandalone, static text => LabelValues.ParseNumber(text, ushort.MaxValue) > 0, "a port from 1 to 65535");

        void Check(string label, bool isAllowed, Func<string, bool> isValid, string expected)
        {
            if (LabelValues.Find(annotations, label) is { } value)
            {
                LabelValues.Require(isAllowed, $"the label {label} applies only to runs and sandboxes");
                LabelValues.Require(isValid(value), $"invalid value \"{value}\" for label {label}: use {expected}");
            }
        }
    }

    internal static void ValidateService(ServiceSpec spec)
    {
        Validate(spec.Annotations, isStandalone: false);
        LabelValues.Require(
            LabelValues.Find(spec.Annotations, TimeoutLabel) is null || spec.ReplicatedJob is not null || spec.GlobalJob is not null,
            $"only batch jobs can have a timeout: change the service's mode, or remove the label {TimeoutLabel}"
        );
    }

    private static TimeSpan? ParseTimeout(string? text) =>
        LabelValues.ParseDuration(text) is { Ticks: > 0 } timeout && timeout <= MaxTimeout ? timeout : null;

    private static string? Get(ClusterTask task, string label) => LabelValues.Find(task.ServiceAnnotations, label);
}
