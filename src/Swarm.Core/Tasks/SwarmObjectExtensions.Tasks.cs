// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    /// <summary>Gets the last reported state of a task, or <see cref="TaskState.New"/> if it has no status.</summary>
    public static TaskState ObservedState(this ClusterTask task) => task.Status?.State ?? TaskState.New;

    /// <summary>Gets whether a state is final, which is true of every state after <see cref="TaskState.Running"/>.</summary>
    public static bool IsTerminal(this TaskState state) => state > TaskState.Running;

    /// <summary>Gets whether a task still holds its reserved resources and ports, which it does until it has fully stopped.</summary>
    public static bool HoldsResources(this ClusterTask task) => !task.ObservedState().IsTerminal();

    /// <summary>Gets whether a task is meant to run, now or later, and has not reached a terminal state.</summary>
    public static bool MustRun(this ClusterTask task) => task.DesiredState <= TaskState.Complete && !task.ObservedState().IsTerminal();

    /// <summary>
    /// Gets whether a task counts as a replica of its service: <see cref="MustRun"/> is true, and the task is not merely running until its
    /// replacement is ready.
    /// </summary>
    public static bool IsActive(this ClusterTask task) => task.MustRun() && !task.IsBeingReplaced();

    /// <summary>
    /// Gets whether a task's <c>Slot</c> is meaningful. Slots start at 0 in replicated batch jobs and at 1 in replicated services; global
    /// services have none. Pass null for <paramref name="service"/> if it is unknown.
    /// </summary>
    public static bool HasSlotNumber(this ClusterTask task, Service? service)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Slot != 0 || service?.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob;
    }

    /// <summary>Gets the number of consecutive restarts that led to a task. It is 0 for a slot's first task.</summary>
    public static int GetRestarts(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return TaskReplacement.RestartsLabel.Get(task.Annotations) ?? 0;
    }

    /// <summary>
    /// Gets whether a task is crash-looping: it is quarantined, or it follows at least three consecutive restarts and has not yet run for a
    /// minute at <paramref name="now"/>.
    /// </summary>
    public static bool IsCrashLoop(this ClusterTask task, DateTimeOffset now) => RestartBackoff.IsCrashLoop(task, now);

    /// <summary>
    /// Gets how long a replacement task waits between its creation and its start, including backoff and jitter. Never negative.
    /// </summary>
    public static TimeSpan GetRestartDelay(this ClusterTask task) => RestartBackoff.GetDelay(task);

    /// <summary>
    /// Explains why a task suspected of crashing its host is held back, as a phrase to follow the task's name. Returns null if it is not
    /// held.
    /// </summary>
    public static string? ExplainHold(this ClusterTask task) =>
        (task.DesiredState == TaskState.Ready ? ReplicaCrashes.Of(task) : null) switch
        {
            { Phase: SuspectPhase.Quarantined } crashes =>
                $"is quarantined for {(int)crashes.Quarantine.TotalMinutes} minutes because {crashes.Count} processes crashed while "
                    + $"running it. Deploy a fix, or run 'swarmctl service update --force {task.ServiceAnnotations?.Name}' "
                    + "(in C#: increment Task.ForceUpdate)",
            { Phase: SuspectPhase.Waiting } =>
                "may have crashed its last host, and is held back while another crash would break quorum or implicate other work",
            _ => null,
        };

    /// <summary>
    /// Gets the names of the services that must be ready before a service or task starts. See <see cref="ServiceBuilder.StartAfter"/>.
    /// </summary>
    public static IReadOnlyList<string> GetStartDependencies(this Annotations? annotations) => StartOrder.GetServices(annotations);

    /// <summary>
    /// Gets a short name for what a task runs: its image, executable, in-process work name or runtime. As in Docker, an image digest is
    /// included only if the image has no tag. Returns an empty string for a null spec.
    /// </summary>
    public static string GetWorkName(this TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Container => WithoutDigest(spec.Container.Image),
            TaskSpec.RuntimeOneofCase.Generic => GetProcess(spec)?.Command
                ?? Unpack<InProcessSpec>(spec.Generic.Payload)?.Name
                ?? spec.Generic.Kind,
            TaskSpec.RuntimeOneofCase.Attachment => "attachment",
            _ => "",
        };

    /// <summary>Gets whether a task runs as an operating system process.</summary>
    public static bool IsProcess(this TaskSpec? spec) => spec?.Generic?.Kind == RuntimeNames.Process;

    /// <summary>Gets a copy of a task's process settings, or null if it is not a process or its payload is unreadable.</summary>
    public static ProcessSpec? GetProcess(this TaskSpec? spec) => Unpack<ProcessSpec>(spec?.Generic?.Payload);

    /// <summary>Describes why a task is pending or has stopped.</summary>
    /// <returns>
    /// The first of these that applies: the task's error, the services it is waiting for, an unassigned task's non-routine status message,
    /// or an empty string.
    /// </returns>
    public static string GetProblem(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Status is not { } status)
        {
            return "";
        }

        if (status.Err.Length > 0)
        {
            return status.Err;
        }

        if (
            task.DesiredState < TaskState.Running
            && !task.ObservedState().IsTerminal()
            && task.Annotations.GetStartDependencies() is { Count: > 0 } others
        )
        {
            return "starts after " + string.Join(", ", others);
        }

        bool waits = task.ObservedState() < TaskState.Assigned && task.DesiredState <= TaskState.Complete;
        return waits && !SwarmKitTexts.IsRoutine(status) ? StatusText.WithoutTags(status.Message) : "";
    }

    /// <summary>
    /// Gets the error from the slot's previous task. In a crash loop, this explains the failure while the newest task has no error yet.
    /// </summary>
    /// <param name="slot">The slot's tasks, in any order. May include <paramref name="task"/>.</param>
    /// <returns>The error, or an empty string if the previous task had none or ran a different spec.</returns>
    public static string GetPreviousError(this ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(slot);
        ClusterTask? previous = slot.Where(t => t.Id != task.Id && CreatedAt(t) <= CreatedAt(task)).MaxBy(CreatedAt);
        bool isSameWork = previous is not null && (Equals(previous.SpecVersion, task.SpecVersion) || Equals(previous.Spec, task.Spec));
        return isSameWork ? previous!.Status?.Err ?? "" : "";

        static DateTimeOffset CreatedAt(ClusterTask t) => t.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.MinValue;
    }

    private static string WithoutDigest(string image)
    {
        int at = image.IndexOf('@', StringComparison.Ordinal);
        return at > 0 && image.LastIndexOf(':', at) > image.LastIndexOf('/', at) ? image[..at] : image;
    }

    private static T? Unpack<T>(Any? payload)
        where T : class, IMessage, new()
    {
        try
        {
            return payload?.TryRead(out T? message) == true ? message : null;
        }
        catch (InvalidProtocolBufferException)
        {
            // The payload was written by another client in a format that only its runtime understands.
            return null;
        }
    }
}
