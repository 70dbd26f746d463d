// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Helpers for batch job runs, which SwarmKit calls iterations. Updating a batch job stops the current run and starts a new one. Scheduled
/// jobs and those built with <see cref="ServiceBuilder.NeverRestart"/> keep their run unless the update is forced. Thread-safe.
/// </summary>
public static class BatchJobRuns
{
    /// <summary>
    /// The label that sets how many runs have their tasks retained, including the current run, from 1 to <see cref="MaxHistory"/>. The
    /// default is the cluster's task history limit.
    /// </summary>
    internal static readonly TypedLabel<int> HistoryLabel = TypedLabel.Number("swarm.ext.v1.job-history", 1, MaxHistory);

    /// <summary>The label that makes batch job updates start a new run only when forced. Its value is ignored.</summary>
    internal const string KeepRunLabel = "swarm.ext.v1.job-keep-run";

    /// <summary>
    /// The label that marks tasks in slot 0 of a replicated batch job. Without it, slot 0 denotes an unnumbered task of a global service.
    /// </summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string FirstSlotLabel = "swarm.ext.v1.first-slot";

    /// <summary>The maximum number of runs to keep.</summary>
    public const int MaxHistory = 1_000;

    /// <summary>Determines whether a service is a batch job, whose tasks run to completion.</summary>
    /// <returns>True for both replicated and global batch jobs.</returns>
    public static bool IsBatchJob(this Service service)
    {
        ArgumentNullException.ThrowIfNull(service);
        return IsBatchJob(service.Spec);
    }

    /// <summary>Determines whether a spec describes a batch job.</summary>
    /// <param name="spec">The spec, or null.</param>
    /// <returns>True for both replicated and global batch jobs.</returns>
    public static bool IsBatchJob(ServiceSpec? spec) =>
        spec?.ModeCase is ServiceSpec.ModeOneofCase.ReplicatedJob or ServiceSpec.ModeOneofCase.GlobalJob;

    /// <summary>Determines whether a batch job keeps its current run unless an update is forced.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool KeepsRun(ServiceSpec? spec) =>
        spec is { Task.Restart.Condition: RestartPolicy.Types.RestartCondition.None }
        && spec.Annotations?.Labels.GetValueOrDefault(KeepRunLabel) is not null
        && IsBatchJob(spec);

    /// <summary>Gets a batch job's current run number.</summary>
    /// <returns>The zero-based run number.</returns>
    public static ulong GetRun(this Service service)
    {
        ArgumentNullException.ThrowIfNull(service);
        return service.JobStatus?.JobIteration?.Index ?? 0;
    }

    /// <summary>Gets the number of the run that a task belongs to.</summary>
    /// <param name="task">A batch job task.</param>
    /// <returns>The zero-based run number.</returns>
    public static ulong GetRun(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.JobIteration?.Index ?? 0;
    }

    /// <summary>
    /// Determines whether a task is in slot 0 of a replicated batch job, as opposed to a global service task, whose slot is also 0.
    /// </summary>
    /// <returns>True if 0 is the task's actual slot number.</returns>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool HasFirstSlot(this ClusterTask task) =>
        task.Slot == 0 && task.Annotations?.Labels.ContainsKey(FirstSlotLabel) == true;

    /// <summary>
    /// Determines whether a batch job has started a run. This is false for a scheduled job until its first occurrence, and for a job
    /// restored from a backup until it is updated or next due.
    /// </summary>
    /// <param name="service">The batch job.</param>
    /// <returns>True if there is a current run.</returns>
    public static bool HasStarted(Service service)
    {
        ArgumentNullException.ThrowIfNull(service);

        // SwarmKit managers always set LastExecution, and start run 0 if there is no status.
        return service.JobStatus is not { LastExecution: null };
    }

    /// <summary>
    /// Determines whether a batch job was restored from a backup in which its last run had completed. Dependent services do not wait for
    /// such a job to run again.
    /// </summary>
    /// <param name="service">The batch job.</param>
    /// <returns>True for such a job, until it starts its next run.</returns>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool HasCompletedBeforeBackup(Service service)
    {
        // Runs are numbered from 0, so a job waiting for a later run has already completed one.
        return !HasStarted(service) && service.GetRun() > 0;
    }

    /// <summary>Creates the status of a batch job that has not started a run.</summary>
    /// <param name="run">The next run number, which is greater than 0 only if the previous run completed.</param>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static JobStatus CreateWaiting(ulong run) => new() { JobIteration = new ObjectVersion { Index = run } };

    /// <summary>Starts the next run of a batch job.</summary>
    /// <param name="service">The batch job.</param>
    /// <returns>The new job status, which the caller must persist.</returns>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static JobStatus StartNext(Service service, Timestamp now)
    {
        JobStatus status = CreateWaiting(HasStarted(service) ? service.GetRun() + 1 : service.GetRun());
        status.LastExecution = now;
        return status;
    }

    /// <summary>Gets the number of runs whose tasks are kept.</summary>
    /// <param name="annotations">The batch job's annotations, or null.</param>
    /// <returns>The count, including the current run, or null if the label is missing or invalid.</returns>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static int? GetHistory(Annotations? annotations) => HistoryLabel.Get(annotations);

    /// <summary>Validates a service's <see cref="HistoryLabel"/> label.</summary>
    /// <param name="spec">The service spec.</param>
    /// <exception cref="SwarmException">
    /// The label is invalid or the service is not a batch job (InvalidArgument). The message lists the valid values.
    /// </exception>
    internal static void Validate(ServiceSpec spec)
    {
        if (HistoryLabel.IsSet(spec.Annotations))
        {
            SwarmException.Require(IsBatchJob(spec), $"the label {HistoryLabel.Name} applies only to batch jobs: remove it");
            HistoryLabel.Validate(spec.Annotations.Labels);
        }
    }
}
