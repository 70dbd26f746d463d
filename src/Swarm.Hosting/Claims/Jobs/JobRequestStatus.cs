// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The status of a request of a job. Immutable.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="State">Its state.</param>
/// <param name="Failures">The number of failed attempts.</param>
/// <param name="Error">The type and the message of the last exception. Empty if there is none.</param>
public sealed record JobRequestStatus(string Id, JobRequestState State, int Failures, string Error)
{
    /// <summary>Gets why the request waits.</summary>
    public JobWaitReason WaitReason { get; init; }
}
