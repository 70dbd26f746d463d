// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>What a schedule does with planned times that are late, or come during a run.</summary>
/// <param name="Overlap">What happens to a time that comes while <see cref="ICronTarget.IsRunning"/>.</param>
/// <param name="Deadline">How much too late a run can start.</param>
internal sealed record RunPolicy(CronOverlap Overlap, TimeSpan Deadline)
{
    /// <summary>Gets how many of the times that are due can still run. They are the last ones.</summary>
    public int CatchUp { get; init; } = 1;

    /// <summary>Gets whether a run can start beside another one.</summary>
    public bool IsParallel { get; init; }

    /// <summary>Gets the number of entries in the history.</summary>
    public int MaxEntries { get; init; } = ScheduleHistory.MaxEntries;

    /// <summary>Gets the number of missed times from which they are no longer counted.</summary>
    public int MaxCounted { get; init; } = 10_000;
}
