// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Where an in-process task stands after its slot has lost a host.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum SuspectPhase
{
    /// <summary>It waits until another crash would neither break quorum nor implicate another suspect.</summary>
    Waiting,

    /// <summary>It may run, and another crash counts against it.</summary>
    Probation,

    /// <summary>It has passed its probation.</summary>
    Cleared,

    /// <summary>It has crashed too many hosts, and must not run.</summary>
    Quarantined,
}

/// <summary>The crash record of a slot. Each in-process task inherits it, in a label, from the task that it replaces.</summary>
/// <param name="Phase">Whether the task may run.</param>
/// <param name="Count">The number of consecutive crashes.</param>
/// <param name="Doublings">How often the probation was doubled.</param>
/// <param name="LastCrashMs">The time of the last crash, in milliseconds since 1970.</param>
/// <param name="LastHost">The host name of the last crash. Unlike the node id, it survives a restart without a volume.</param>
/// <param name="Build">The application build that last ran the slot in isolation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaCrashes(SuspectPhase Phase, uint Count, uint Doublings, long LastCrashMs, string LastHost, string Build)
{
    /// <summary>The number of crashes after which a slot is quarantined.</summary>
    public const int MaxCrashes = 3;

    internal const int IsolateAfter = MaxCrashes - 1;

    private const string Label = "swarm.ext.v1.crashes";
    private const uint MaxDoublings = 4;

    /// <summary>Gets whether the task must not start yet.</summary>
    public bool IsHeld => Phase is SuspectPhase.Waiting or SuspectPhase.Quarantined;

    /// <summary>Gets whether the task must not share its host with other isolated suspects.</summary>
    public bool NeedsIsolation => Count >= IsolateAfter;

    /// <summary>Gets how long a quarantined task is held.</summary>
    /// <remarks>15 minutes at first, and four times as long after each further crash. Each doubling of the probation halves it.</remarks>
    public TimeSpan Quarantine
    {
        get
        {
            double minutes = 15 * Math.Pow(4, Count - IsolateAfter - 1.0) / Math.Pow(2, Doublings);
            return TimeSpan.FromMinutes(Math.Clamp(Math.Round(minutes), 2, TimeSpan.MinutesPerDay));
        }
    }

    /// <summary>Gets how long the task must run without a crash: from 15 seconds to 4 minutes.</summary>
    public TimeSpan Probation => TimeSpan.FromSeconds(15 << (int)Math.Min(Doublings, MaxDoublings));

    /// <summary>Gets whether the last crash was within 10 minutes of now, so that another one is probably related.</summary>
    public bool IsRecent(long nowMs) => Math.Abs(nowMs - LastCrashMs) < 10 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Gets the doublings for a task that passed its probation and then lost its host. This catches slow crashes.</summary>
    public uint ExtendProbation(long nowMs) => IsRecent(nowMs) ? Math.Min(Doublings + 1, MaxDoublings) : 0;

    /// <summary>Reads the record of a task. Null if it has none.</summary>
    public static ReplicaCrashes? Of(ClusterTask task) =>
        LabelValues.Find(task.Annotations, Label)?.Split(' ', 6) is { Length: 6 } parts
        && Enum.TryParse(parts[0], out SuspectPhase phase)
        && uint.TryParse(parts[1], CultureInfo.InvariantCulture, out uint count)
        && uint.TryParse(parts[2], CultureInfo.InvariantCulture, out uint doublings)
        && long.TryParse(parts[3], CultureInfo.InvariantCulture, out long time)
            ? new(phase, count, doublings, time, Uri.UnescapeDataString(parts[4]), parts[5])
            : null;

    /// <summary>Gets the host that a task should avoid, so that one faulty machine cannot get it quarantined. Usually null.</summary>
    public static string? FindHostToAvoid(ClusterTask task) =>
        Of(task) is { NeedsIsolation: true, LastHost: { Length: > 0 } host } ? host : null;

    /// <summary>Names a held task and explains why it is held. Null if it is not held.</summary>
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
