// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Gives a scoped service the job in whose scope it is. Unlike <see cref="JobAttempt"/>, it also exists in other scopes, such as a request.</summary>
public sealed class CurrentJob
{
    /// <summary>Gets or sets the attempt. Null outside of a job. Only a unit test sets it.</summary>
    public JobAttempt? Attempt { get; set; }
}
