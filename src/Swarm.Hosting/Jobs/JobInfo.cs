// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Hosting;

/// <summary>What the cluster knows about a job at one moment. Immutable.</summary>
public sealed class JobInfo
{
    /// <summary>Gets the id of the job in its queue.</summary>
    public required string Id { get; init; }

    /// <summary>Gets its state.</summary>
    public JobState State { get; init; }

    /// <summary>Gets why it waits.</summary>
    public JobWaitReason WaitReason { get; init; }

    /// <summary>Gets the number of failed attempts.</summary>
    public int Failures { get; init; }

    /// <summary>Gets why the last attempt has failed. Null if none has failed, or if the job has succeeded.</summary>
    public JobError? Error { get; init; }

    internal static JobInfo Of(Claim claim) =>
        new()
        {
            Id = claim.Key,
            State = (JobState)claim.State,
            WaitReason = (JobWaitReason)claim.WaitReason,
            Failures = (int)claim.Failures,
            Error = claim.Error.Length == 0 ? null : ReadError(claim),
        };

    private static JobError ReadError(Claim claim) =>
        new() { Message = claim.Error, ExceptionType = claim.ErrorType.Length == 0 ? null : claim.ErrorType };
}
