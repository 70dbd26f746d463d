// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>What the cluster knows about a job at one moment. Immutable.</summary>
public sealed class JobInfo
{
    /// <summary>Gets the id of the job in its queue.</summary>
    public required string Id { get; init; }

    /// <summary>Gets its state.</summary>
    public JobState State { get; init; }

    /// <summary>Gets why it waits.</summary>
    public JobWaitReason WaitReason { get; init; }

    /// <summary>Gets when it was added.</summary>
    public DateTimeOffset AddedAt { get; init; }

    /// <summary>Gets when its running or last attempt has started. Null if it has had none.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>Gets when it has succeeded, has failed for good or was cancelled. Null while it waits or runs.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Gets the name of the host of its running or last attempt. Null if it has had none.</summary>
    public string? Host { get; init; }

    /// <summary>Gets the number of failed attempts.</summary>
    public int Failures { get; init; }

    /// <summary>Gets why the last attempt has failed. Null if none has failed, or if the job has succeeded.</summary>
    public JobError? Error { get; init; }

    /// <summary>Gets what its running attempt has reported last. Null if it does not run, has reported nothing, or the leader has just changed.</summary>
    public JobProgress? Progress { get; init; }

    internal static JobError CreateError(string message, string type) =>
        new() { Message = message, ExceptionType = type.Length == 0 ? null : type };

    internal static JobInfo Of(Claim claim) =>
        new()
        {
            Id = claim.Key,
            State = (JobState)claim.State,
            WaitReason = (JobWaitReason)claim.Explanation.WaitReason,
            AddedAt = DateTimeOffset.FromUnixTimeMilliseconds(claim.Job.AddedMs),
            StartedAt = claim.Job.LastRun is { StartedMs: > 0 and var start } ? DateTimeOffset.FromUnixTimeMilliseconds(start) : null,
            EndedAt = claim.State > Claim.Types.State.Running ? DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs) : null,
            Host = claim.Job.LastRun is { Host: { Length: > 0 } host } ? host : null,
            Failures = (int)claim.Failures,
            Error = claim.Error.Length == 0 ? null : CreateError(claim.Error, claim.Job.ErrorType),
            Progress = claim.Explanation.Progress is { } progress
                ? new JobProgress { Fraction = progress.Fraction, Text = progress.Text }
                : null,
        };
}

/// <summary>How far an attempt is, by <see cref="JobAttempt.ReportProgress"/>. Immutable.</summary>
public sealed class JobProgress
{
    /// <summary>Gets a number from 0 to 1.</summary>
    public double Fraction { get; init; }

    /// <summary>Gets what the job does now. Empty if it has not said this.</summary>
    public string Text { get; init; } = "";
}
