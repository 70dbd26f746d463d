// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What a schedule does when an occurrence is due while its previous job is still waiting or running.</summary>
public enum OverlapPolicy
{
    /// <summary>Skips the occurrence.</summary>
    Skip,

    /// <summary>Starts after the previous job finishes. Only the latest occurrence is kept waiting.</summary>
    Wait,

    /// <summary>Cancels the previous job, and starts once its handler has returned.</summary>
    Replace,

    /// <summary>Allows up to 10 concurrent jobs and skips further occurrences. Concurrency limits still apply.</summary>
    Allow,
}
