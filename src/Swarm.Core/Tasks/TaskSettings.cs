// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The service labels that control how a task is placed, started, supervised and stopped. Thread-safe.</summary>
/// <remarks>A task has its own copy of these labels, so changes affect only new tasks.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskSettings
{
    /// <summary>The longest timeout: 30 days.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);

    /// <summary>How long a sandbox that can't be suspended is kept after its last use, unless the user chose a lifetime.</summary>
    public static readonly TimeSpan DefaultLifetime = TimeSpan.FromHours(1);

    /// <summary>How often a sandbox with the <see cref="DefaultLifetime"/> is renewed while it is in use.</summary>
    public static readonly TimeSpan LifetimeRenewalPeriod = TimeSpan.FromMinutes(1);

    /// <summary>How long the task may run, such as <c>1m30s</c>.</summary>
    public static readonly TypedLabel<TimeSpan> TimeoutLabel = TypedLabel.Duration(
        "swarm.ext.v1.timeout",
        TimeSpan.FromTicks(1),
        MaxTimeout,
        "a positive duration of up to 720h, such as 1m30s"
    );

    /// <summary>If present, the node prepares the task and holds it at READY until a client delivers its input.</summary>
    public static readonly TypedLabel<bool> HoldLabel = TypedLabel.Marker("swarm.ext.v1.hold");

    /// <summary>How many bytes of each output stream the node captures.</summary>
    public static readonly TypedLabel<long> MaxOutputLabel = TypedLabel.Number(
        "swarm.ext.v1.max-output",
        0,
        MaxOutputBytes,
        "a byte count of up to 1 GiB"
    );

    /// <summary>A TCP port that must accept a connection before the task is RUNNING.</summary>
    public static readonly TypedLabel<int> ReadyPortLabel = TypedLabel.Number(
        "swarm.ext.v1.ready-port",
        1,
        65535,
        "a port from 1 to 65535"
    );

    /// <summary>How long a container outlives its node. Managers set it from a sandbox's lifetime.</summary>
    public static readonly TypedLabel<TimeSpan> LeaseLabel = TypedLabel.Duration(
        "swarm.ext.v1.lease",
        TimeSpan.FromTicks(1),
        MaxTimeout,
        "a positive duration of up to 720h"
    );

    /// <summary>If present, a run's standard input stays open until a client closes it.</summary>
    public static readonly TypedLabel<bool> OpenInputLabel = TypedLabel.Marker("swarm.ext.v1.open-input");

    /// <summary>If present, the task's container is stopped and kept when the task ends, so that another task can resume it.</summary>
    public static readonly TypedLabel<bool> SuspendableLabel = TypedLabel.Marker("swarm.ext.v1.suspendable");

    /// <summary>If present, the leader takes a snapshot once the task has ended, so its container should wait for that.</summary>
    public static readonly TypedLabel<bool> SavedLabel = TypedLabel.Marker("swarm.ext.v1.saved");

    /// <summary>How long to delay stopping a task, giving clients and gateways time to route new requests elsewhere.</summary>
    public static readonly TypedLabel<TimeSpan> StopDelayLabel = TypedLabel.Seconds(
        "swarm.ext.v1.stop-delay",
        TimeSpan.Zero,
        SwarmDefaults.MaxStopDelay
    );

    /// <summary>Whether to fill one node before using the next. By default, tasks are spread across nodes.</summary>
    public static readonly TypedLabel<bool> BinPackLabel = TypedLabel.Choice(
        "swarm.ext.v1.placement-strategy",
        ("spread", false),
        ("binpack", true)
    );

    /// <summary>The scheduling priority. When several services are pending, the one with the highest priority is placed first.</summary>
    public static readonly TypedLabel<int> PriorityLabel = TypedLabel.Number("swarm.ext.v1.placement-priority", -1_000, 1_000);

    /// <summary>The ID of the task whose container this task starts again. Only managers set it.</summary>
    public const string ResumesLabel = "swarm.ext.v1.resumes";

    /// <summary>The node and task that created an adopted container, as <c>NODE.TASK</c>. Only managers set it.</summary>
    public const string AdoptsLabel = "swarm.ext.v1.adopts";

    /// <summary>The local ID of the image to create a restored workspace's container from. Only managers set it.</summary>
    public const string ImageLabel = "swarm.ext.v1.image-id";

    /// <summary>The maximum output limit: 1 GiB.</summary>
    public const long MaxOutputBytes = 1L << 30;

    /// <summary>The maximum size of standard input: 64 MiB.</summary>
    public const int MaxInputBytes = 64 << 20;

    internal const string AllowedDomainsLabel = "swarm.ext.v1.allowed-domains";

    /// <summary>
    /// The label that lists the services to start after, separated by commas. It is also set on tasks that had to wait when they were
    /// created.
    /// </summary>
    public const string StartAfterLabel = "swarm.ext.v1.start-after";

    /// <summary>The suffix for a dependency that must run to completion, as in <c>migration:completed</c>.</summary>
    public const string CompletionSuffix = ":completed";

    private static readonly string[] StandaloneLabels =
    [
        LeaseLabel.Name,
        OpenInputLabel.Name,
        AllowedDomainsLabel,
        SuspendableLabel.Name,
        ResumesLabel,
        AdoptsLabel,
        ImageLabel,
        SavedLabel.Name,
        HoldLabel.Name,
        MaxOutputLabel.Name,
        ReadyPortLabel.Name,
    ];

    /// <summary>Gets the scheduling priority of a task's service, which is 0 by default.</summary>
    public static int GetPriority(ClusterTask task) => PriorityLabel.Get(task.ServiceAnnotations) ?? 0;

    /// <summary>Gets a task's stop delay, or zero if the label is missing or invalid.</summary>
    public static TimeSpan GetStopDelay(ClusterTask task) => StopDelayLabel.Get(task.ServiceAnnotations) ?? TimeSpan.Zero;

    /// <summary>Gets whether a task runs work without a service, so that nothing will replace it.</summary>
    public static bool IsStandalone(ClusterTask task) =>
        task.ServiceId.Length == 0 && task.ServiceAnnotations is not null && task.Spec?.Attachment is null;

    /// <summary>Gets whether a task keeps running while its node restarts, because nothing would replace it.</summary>
    public static bool OutlivesNode(ClusterTask task) =>
        (IsStandalone(task) || PinnedTasks.IsPinned(task) || task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None)
        && RuntimeNames.Get(task.Spec) is not (RuntimeNames.InProcess or RuntimeNames.NetworkCheck);

    /// <summary>Gets whether a task waits for a client to start it.</summary>
    public static bool IsHeld(ClusterTask task) => HoldLabel.IsSet(task.ServiceAnnotations);

    /// <summary>Gets a task's output limit, or null if its output is not captured.</summary>
    public static long? GetMaxOutput(ClusterTask task) => MaxOutputLabel.Get(task.ServiceAnnotations);

    /// <summary>Gets a task's readiness port, if any.</summary>
    public static int? GetReadyPort(ClusterTask task) => ReadyPortLabel.Get(task.ServiceAnnotations);

    /// <summary>Gets a task's timeout, if it has a valid one.</summary>
    public static TimeSpan? GetTimeout(ClusterTask task) => TimeoutLabel.Get(task.ServiceAnnotations);

    /// <summary>Gets how long a task's container outlives its node, if that is limited.</summary>
    public static TimeSpan? GetLease(ClusterTask task) => LeaseLabel.Get(task.ServiceAnnotations);

    /// <summary>Gets whether a container stops with its main program. A sandbox that merely inherits its image's command doesn't.</summary>
    public static bool DependsOnProgram(ClusterTask task) =>
        task.Spec.Container.Command.Count + task.Spec.Container.Args.Count > 0
        || GetLease(task) is null
        || (GetMaxOutput(task) ?? GetReadyPort(task)) is not null;

    /// <summary>Gets whether a run's standard input stays open.</summary>
    public static bool HasOpenInput(ClusterTask task) => OpenInputLabel.IsSet(task.ServiceAnnotations);

    /// <summary>Gets whether a task's container is stopped and kept when the task ends.</summary>
    public static bool IsSuspendable(ClusterTask task) => SuspendableLabel.IsSet(task.ServiceAnnotations);

    /// <summary>Gets the ID of the task whose container a task starts again, or null if it has its own.</summary>
    public static string? GetResumedTaskId(ClusterTask task) => task.ServiceAnnotations?.Labels.GetValueOrDefault(ResumesLabel);

    /// <summary>Gets whether a task owns the files of a sandbox that can be suspended, whether or not it is running.</summary>
    public static bool OwnsFiles(ClusterTask task) => IsSuspendable(task) && GetResumedTaskId(task) is null;

    /// <summary>Gets whether a task owns files that nobody has asked to delete.</summary>
    public static bool KeepsFiles(ClusterTask task) => OwnsFiles(task) && task.DesiredState < TaskState.Remove;

    /// <summary>Gets the node and the task that created the container of a run or a sandbox.</summary>
    public static (string NodeId, string TaskId) GetCreator(ClusterTask task) =>
        task.ServiceAnnotations?.Labels.GetValueOrDefault(AdoptsLabel)?.Split('.') is [string nodeId, string taskId]
            ? (nodeId, taskId)
            : (task.NodeId, GetResumedTaskId(task) ?? task.Id);

    /// <summary>Validates the labels of a service or a standalone task.</summary>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value, or requires a standalone task.</exception>
    public static void Validate(Annotations? annotations, bool isStandalone)
    {
        TimeoutLabel.Validate(annotations?.Labels);
        foreach (string label in isStandalone ? [] : StandaloneLabels)
        {
            SwarmException.Require(annotations?.Labels.ContainsKey(label) != true, $"the label {label} applies only to runs and sandboxes");
        }

        LeaseLabel.Validate(annotations?.Labels);
        MaxOutputLabel.Validate(annotations?.Labels);
        ReadyPortLabel.Validate(annotations?.Labels);
        HoldLabel.Validate(annotations?.Labels);
        OpenInputLabel.Validate(annotations?.Labels);
        SuspendableLabel.Validate(annotations?.Labels);
        SwarmException.Require(
            annotations?.Labels.GetValueOrDefault(ResumesLabel) != "",
            $"invalid value \"\" for label {ResumesLabel}: use a task ID"
        );
    }

    internal static void ValidateService(ServiceSpec spec)
    {
        Validate(spec.Annotations, isStandalone: false);
        SwarmException.Require(
            !TimeoutLabel.IsSet(spec.Annotations) || spec.ReplicatedJob is not null || spec.GlobalJob is not null,
            $"only batch jobs can have a timeout: change the service's mode, or remove the label {TimeoutLabel.Name}"
        );
    }

    /// <summary>Gets whether a dependency must complete rather than just start.</summary>
    /// <param name="annotations">The dependent service's annotations, or null.</param>
    /// <param name="service">A name from <see cref="SwarmObjectExtensions.GetStartDependencies"/>.</param>
    /// <returns>True if the name is listed with <see cref="CompletionSuffix"/>.</returns>
    public static bool MustComplete(Annotations? annotations, string service) =>
        annotations?.Labels.GetValueOrDefault(StartAfterLabel) is { } text
        && StartOrder.Split(text).Contains(service + CompletionSuffix, StringComparer.OrdinalIgnoreCase);
}
