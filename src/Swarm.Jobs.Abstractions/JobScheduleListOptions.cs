// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Selects a page of schedules. Immutable.</summary>
public sealed record JobScheduleListOptions
{
    /// <summary>Gets the ID prefix to filter by.</summary>
    /// <value>The default is an empty string, which matches all schedules.</value>
    public string Prefix { get; init; } = "";

    /// <summary>Gets the last ID from the previous page.</summary>
    /// <value>The default is null, which returns the first page.</value>
    public string? After { get; init; }

    /// <summary>Gets the page size.</summary>
    /// <value>Between 1 and 1,000. The default is 1,000.</value>
    public int Limit { get; init; } = 1_000;
}
