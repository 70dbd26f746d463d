// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The result of canceling, retrying or deleting a job. Later versions may add values.</summary>
public enum JobChangeOutcome
{
    /// <summary>The change was committed.</summary>
    Changed,

    /// <summary>The ID is malformed, or the job does not exist or is no longer retained.</summary>
    NotFound,

    /// <summary>There was nothing to do, for example because the job to cancel had already completed.</summary>
    Unchanged,
}
