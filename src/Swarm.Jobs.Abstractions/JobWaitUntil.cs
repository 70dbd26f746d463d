// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>How long a caller waits for a job.</summary>
public enum JobWaitUntil
{
    /// <summary>Until the job completes, including any retries. By default, retries can take about a day.</summary>
    Completed,

    /// <summary>
    /// Until the job completes or an attempt fails. On failure, the caller gets a <c>JobFailedException</c> and the job is retried as
    /// usual.
    /// </summary>
    FirstFailure,
}
