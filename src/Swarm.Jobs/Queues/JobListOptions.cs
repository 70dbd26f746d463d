// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Selects jobs of a queue. Immutable.</summary>
public sealed record JobListOptions
{
    /// <summary>Gets the state of the jobs.</summary>
    /// <value>Default: null, which means all states.</value>
    public JobState? State { get; init; }

    /// <summary>Gets the id after which the list begins. Pass the last id of a list to get the next one.</summary>
    /// <value>Default: null, which means the first.</value>
    public string? After { get; init; }

    /// <summary>Gets the maximum number of jobs.</summary>
    /// <value>Default: 1,000. At least 1.</value>
    public int Limit { get; init; } = 1_000;
}
