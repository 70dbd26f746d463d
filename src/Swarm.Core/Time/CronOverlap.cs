// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>What a schedule does when an occurrence is due while the previous run is still queued or running.</summary>
public enum CronOverlap
{
    /// <summary>Skips the occurrence.</summary>
    Skip,

    /// <summary>Starts after the previous run completes. Only the latest occurrence is kept waiting.</summary>
    Wait,

    /// <summary>Cancels the previous run and starts a new one. A queued job starts once the previous handler has returned.</summary>
    Replace,

    /// <summary>Allows up to 10 concurrent runs and skips further occurrences. Batch job services reject this value.</summary>
    Allow,
}
