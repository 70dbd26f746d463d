// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The runs of a batch job. Each change of a batch job stops the current run and starts the next run. SwarmKit calls a run an iteration.
/// Scheduled jobs and those built with <see cref="ServiceBuilder.NeverRestart"/> keep their run unless the update is forced. Thread-safe.
/// </summary>
public static class BatchJobRuns
{
    /// <summary>
    /// The label of a batch job with the number of runs whose tasks are kept, including the current run: from 1 to
    /// <see cref="MaxHistory"/>. The default is the task history limit of the cluster.
    /// </summary>
    internal const string HistoryLabel = "swarm.ext.v1.job-history";

    /// <summary>The label of a batch job whose updates start a new run only when forced. Its value is ignored.</summary>
    internal const string KeepRunLabel = "swarm.ext.v1.job-keep-run";

    /// <summary>
    /// The label of the tasks with the slot 0 of a replicated batch job. Without this label, the slot 0 means that a task has no number,
    /// because it belongs to a global service.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string FirstSlotLabel = "swarm.ext.v1.first-slot";

    /// <summary>The maximum number of runs to keep.</summary>
    public const int MaxHistory = 1_000;

    /// <summary>Gets whether a service is a batch job: its tasks run until they complete.</summary>
    /// <returns>True for replicated batch jobs and global batch jobs.</returns>
    public static bool IsBatchJob(this Service service)
    {
        ArgumentNullException.ThrowIfNull(service);
        return IsBatchJob(service.Spec);
    }

    /// <summary>Gets whether a spec describes a batch job.</summary>
    /// <param name="spec">The spec, or null.</param>
    /// <returns>True for replicated batch jobs and global batch jobs.</returns>
    public static bool IsBatchJob(ServiceSpec? spec) =>
        spec?.ModeCase is ServiceSpec.ModeOneofCase.ReplicatedJob or ServiceSpec.ModeOneofCase.GlobalJob;

    /// <summary>Gets whether a batch job keeps its current run when it is updated without force.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool KeepsRun(ServiceSpec? spec) =>
        spec is { Task.Restart.Condition: RestartPolicy.Types.RestartCondition.None }
        && LabelValues.Find(spec.Annotations, KeepRunLabel) is not null
        && IsBatchJob(spec);

    /// <summary>Gets the number of the current run of a batch job.</summary>
    /// <returns>The number, from 0.</returns>
    public static ulong GetRun(this Service service)
    {
        ArgumentNullException.ThrowIfNull(service);
        return service.JobStatus?.JobIteration?.Index ?? 0;
    }

    /// <summary>Gets the number of the run that a task belongs to.</summary>
    /// <param name="task">The task of a batch job.</param>
    /// <returns>The number, from 0.</returns>
    public static ulong GetRun(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.JobIteration?.Index ?? 0;
    }

    /// <summary>Gets whether a task has the slot 0 of a replicated batch job. The tasks of global services also have the slot 0.</summary>
    /// <returns>True if 0 is the number of its slot.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool HasFirstSlot(this ClusterTask task) =>
        task.Slot == 0 && task.Annotations?.Labels.ContainsKey(FirstSlotLabel) == true;

    /// <summary>
    /// Gets whether a batch job has started a run. A scheduled batch job has not, until its first time. A batch job from a backup has not,
    /// until it is updated or its next time comes.
    /// </summary>
    /// <param name="service">The batch job.</param>
    /// <returns>True if there is a current run.</returns>
    public static bool HasStarted(Service service)
    {
        ArgumentNullException.ThrowIfNull(service);

        // Managers of SwarmKit always set the time. Without a status, they start the run 0.
        return service.JobStatus is not { LastExecution: null };
    }

    /// <summary>
    /// Gets whether a batch job comes from a backup, and its last run there was complete. Services that start after the batch job do not
    /// wait for its next run.
    /// </summary>
    /// <param name="service">The batch job.</param>
    /// <returns>True until the batch job starts its next run.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool HasCompletedBeforeBackup(Service service)
    {
        // The first run has the number 0. So a batch job that waits for a later run has completed one.
        return !HasStarted(service) && service.GetRun() > 0;
    }

    /// <summary>Creates the status of a batch job that has not started a run.</summary>
    /// <param name="run">The number of its next run. It is only larger than 0 if the previous run is complete.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static JobStatus CreateWaiting(ulong run) => new() { JobIteration = new ObjectVersion { Index = run } };

    /// <summary>Starts the next run of a batch job.</summary>
    /// <param name="service">The batch job.</param>
    /// <returns>The new status of the batch job. The caller must write it.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static JobStatus StartNext(Service service, Timestamp now)
    {
        JobStatus status = CreateWaiting(HasStarted(service) ? service.GetRun() + 1 : service.GetRun());
        status.LastExecution = now;
        return status;
    }

    /// <summary>Gets the number of runs whose tasks are kept.</summary>
    /// <param name="annotations">The annotations of the batch job, or null.</param>
    /// <returns>The number, including the current run. Null if the batch job has no valid label.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static int? GetHistory(Annotations? annotations)
    {
        int? runs = LabelValues.Find(annotations, HistoryLabel) is { } text ? LabelValues.ParseNumber(text, MaxHistory) : null;
        return runs > 0 ? runs : null;
    }

    /// <summary>Validates the label <see cref="HistoryLabel"/> of a service.</summary>
    /// <param name="spec">The spec of the service.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the label has an invalid value, or the service is not a batch job. The message contains the valid values.
    /// </exception>
    internal static void Validate(ServiceSpec spec)
    {
        if (LabelValues.Find(spec.Annotations, HistoryLabel) is { } text)
        {
            LabelValues.Require(IsBatchJob(spec), $"the label {HistoryLabel} is only for batch jobs: remove it");
            LabelValues.Require(
                GetHistory(spec.Annotations) is not null,
                $"the label {HistoryLabel} is \"{text}\": use a whole number from 1 to {MaxHistory}"
            );
        }
    }

    /// <summary>Creates the value of the label <see cref="HistoryLabel"/>.</summary>
    /// <param name="runs">The number of runs, from 1 to <see cref="MaxHistory"/>.</param>
    /// <returns>The number as text.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is out of range.</exception>
    internal static string FormatHistory(int runs)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(runs, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(runs, MaxHistory);
        return runs.ToString(CultureInfo.InvariantCulture);
    }
}
