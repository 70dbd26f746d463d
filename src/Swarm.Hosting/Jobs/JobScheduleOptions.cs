// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for a schedule. Immutable.</summary>
public sealed record JobScheduleOptions
{
    /// <summary>Gets the time zone of the planned times, such as <c>Europe/Vienna</c>.</summary>
    /// <value>Default: <c>UTC</c>.</value>
    public string TimeZone { get; init; } = "UTC";
}
