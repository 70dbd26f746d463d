// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What a schedule does with occurrences that it missed during an outage.</summary>
public enum MisfirePolicy
{
    /// <summary>Runs the most recent one, however late it is.</summary>
    RunOnce,

    /// <summary>Skips them, except for the most recent one if it is at most 5 minutes late.</summary>
    Skip,

    /// <summary>Runs the last <see cref="JobScheduleOptions.MaxMisfires"/> in order, including those due during another run.</summary>
    RunAll,
}
