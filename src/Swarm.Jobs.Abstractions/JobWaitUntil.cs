// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>How long a caller waits for a job.</summary>
public enum JobWaitUntil
{
    /// <summary>Until the job has ended. With failures, this lasts as long as the retries: by default about a day.</summary>
    End,

    /// <summary>Until the job has ended, or an attempt has failed. The caller then gets a <c>JobFailedException</c>, and the job its retries.</summary>
    FirstFailure,
}
