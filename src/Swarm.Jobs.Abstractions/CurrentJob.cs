// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Gives scoped services access to the current job, if any. Unlike <see cref="JobAttempt"/>, it can be resolved from any scope, such as an
/// HTTP request.
/// </summary>
public sealed class CurrentJob
{
    /// <summary>Gets or sets the current attempt, or null outside a job. The setter is intended for unit tests.</summary>
    public JobAttempt? Attempt { get; set; }
}
