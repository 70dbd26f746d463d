// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The result of one attempt. Later versions may add values.</summary>
public enum JobAttemptOutcome
{
    /// <summary>The attempt is still running.</summary>
    Running,

    /// <summary>The handler returned.</summary>
    Succeeded,

    /// <summary>The attempt failed. The job may have been retried afterward.</summary>
    Failed,

    /// <summary>The job was canceled during the attempt.</summary>
    Canceled,

    /// <summary>The host's lease expired, typically after a crash or a network partition.</summary>
    Lost,

    /// <summary>The host shut down, or the handler deferred the job.</summary>
    Interrupted,
}
