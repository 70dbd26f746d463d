// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Selects a page of schedules. Immutable.</summary>
public sealed record JobScheduleListOptions
{
    /// <summary>Gets the prefix that their ids must have.</summary>
    /// <value>Default: empty, which matches all.</value>
    public string Prefix { get; init; } = "";

    /// <summary>Gets the last id of the previous page.</summary>
    /// <value>Default: null, for the first page.</value>
    public string? After { get; init; }

    /// <summary>Gets the page size.</summary>
    /// <value>Default: 1,000. From 1 to 1,000.</value>
    public int Limit { get; init; } = 1_000;
}
