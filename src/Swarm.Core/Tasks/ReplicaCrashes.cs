// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The state of an in-process task whose slot is suspected of crashing a host.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum SuspectPhase
{
    /// <summary>The task is held until another crash would neither break quorum nor implicate another suspected task.</summary>
    Waiting,

    /// <summary>The task may run, but another crash counts against it.</summary>
    Probation,

    /// <summary>The task has passed probation.</summary>
    Cleared,

    /// <summary>The task has crashed too many hosts and must not run.</summary>
    Quarantined,
}

/// <summary>A slot's crash history, stored in a label that each in-process task inherits from its predecessor.</summary>
/// <param name="Phase">Whether the task may run.</param>
/// <param name="Count">The number of consecutive crashes.</param>
/// <param name="Doublings">The number of times the probation period has been doubled.</param>
/// <param name="LastCrashMs">The time of the last crash, in Unix milliseconds.</param>
/// <param name="LastHost">
/// The name of the host that last crashed. Unlike the node ID, it survives a restart without persistent storage.
/// </param>
/// <param name="Build">The application build that last ran the slot in isolation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaCrashes(SuspectPhase Phase, uint Count, uint Doublings, long LastCrashMs, string LastHost, string Build)
{
    private const string Label = "swarm.ext.v1.crashes";

    /// <summary>Gets whether the task must not start yet.</summary>
    public bool IsHeld => Phase is SuspectPhase.Waiting or SuspectPhase.Quarantined;

    /// <summary>Gets whether the task must run on a different host from other isolated tasks.</summary>
    public bool NeedsIsolation => Count >= CrashPolicy.IsolateAfter;

    /// <summary>Gets how long a quarantined task is held.</summary>
    public TimeSpan Quarantine => CrashPolicy.GetQuarantine(Count - CrashPolicy.IsolateAfter, Doublings);

    /// <summary>Gets a task's crash history, or null if it has none.</summary>
    public static ReplicaCrashes? Of(ClusterTask task) =>
        task.Annotations?.Labels.GetValueOrDefault(Label)?.Split(' ', 6) is { Length: 6 } parts
        && Enum.TryParse(parts[0], out SuspectPhase phase)
        && uint.TryParse(parts[1], CultureInfo.InvariantCulture, out uint count)
        && uint.TryParse(parts[2], CultureInfo.InvariantCulture, out uint doublings)
        && long.TryParse(parts[3], CultureInfo.InvariantCulture, out long time)
            ? new(phase, count, doublings, time, Uri.UnescapeDataString(parts[4]), parts[5])
            : null;

    /// <summary>Gets the host that a task should avoid, if any, so that one faulty machine cannot get it quarantined.</summary>
    public static string? FindHostToAvoid(ClusterTask task) =>
        Of(task) is { } crashes && crashes.NeedsIsolation && !string.IsNullOrEmpty(crashes.LastHost) ? crashes.LastHost : null;

    /// <summary>Names a held task and explains the hold, or returns null if it is not held.</summary>
    public static string? Describe(ClusterTask task) =>
        task.ExplainHold() is { } hold ? $"the replica {ObjectNaming.GetName(task)} {hold}" : null;

    /// <summary>Returns a copy of a task with this record.</summary>
    public ClusterTask AddTo(ClusterTask task)
    {
        Annotations annotations = task.Annotations?.Clone() ?? new();
        annotations.Labels[Label] = string.Create(
            CultureInfo.InvariantCulture,
            $"{Phase} {Count} {Doublings} {LastCrashMs} {Uri.EscapeDataString(LastHost)} {Build}"
        );
        return task.WithAnnotations(annotations);
    }
}
