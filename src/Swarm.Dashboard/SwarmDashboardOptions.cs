// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard;

/// <summary>Options for the dashboard. Do not modify them after the host has started.</summary>
public sealed class SwarmDashboardOptions
{
    internal const string TraceIdPlaceholder = "{traceId}";

    // Timers support at most 49 days.
    private const int MaxDays = 49;

    /// <summary>
    /// Gets or sets the authorization policy required to modify the cluster and open shells. Other users have read-only access. The default
    /// is null, which allows changes only with a full sign-in link or, if the application has no links, in requests sent directly from
    /// this machine.
    /// </summary>
    /// <remarks>
    /// A local reverse proxy that adds no header and rewrites <c>Host</c> can look like a direct request, so set this behind a proxy.
    /// </remarks>
    public string? ChangePolicy { get; set; }

    /// <summary>
    /// Gets or sets the authorization policy required to view job arguments, headers, results and error messages. Other users see only
    /// exception types and stack traces. If null (the default), users who can modify the cluster can view them.
    /// </summary>
    /// <remarks>
    /// The policy also covers checkpoints and progress messages. All viewers see job IDs and partitions.
    /// </remarks>
    public string? ArgumentsPolicy { get; set; }

    /// <summary>
    /// Gets the names of job members, result members and headers whose values are hidden from all users. Names match case-insensitively at
    /// any depth. Error messages are not redacted. Empty by default.
    /// </summary>
    /// <remarks>
    /// Progress messages and the output of <c>swarmctl</c> are not redacted either.
    /// </remarks>
    public ICollection<string> HiddenMembers { get; } = [];

    /// <summary>
    /// Gets or sets the URL template used to link attempts to their traces, such as <c>https://jaeger.example/trace/{traceId}</c>. The
    /// default is null.
    /// </summary>
    public string? TraceUrl { get; set; }

    /// <summary>
    /// Gets or sets the maximum number of open streams across all users. Each browser tab uses one, plus one per open log or shell. Must be
    /// at least 1. The default is 200.
    /// </summary>
    public int MaxStreams { get; set; } = 200;

    /// <summary>
    /// Gets or sets the maximum lifetime of a stream. When it elapses, shells are closed, and other streams reconnect and are reauthorized.
    /// Must be positive and at most 49 days. The default is 1 hour.
    /// </summary>
    internal TimeSpan MaxStreamTime { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// Gets or sets how long to wait for a registry to resolve a new image. On timeout, each node resolves the image itself. Must be
    /// positive and at most 49 days. The default is 5 seconds.
    /// </summary>
    internal TimeSpan RegistryTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        Require(MaxStreams >= 1, $"{nameof(MaxStreams)} must be at least 1");
        Require(
            TraceUrl is null
                || (TraceUrl.Contains(TraceIdPlaceholder, StringComparison.Ordinal) && TraceUrl.Split("://") is ["http" or "https", _, ..]),
            $"{nameof(TraceUrl)} must start with http:// or https:// and contain {TraceIdPlaceholder}"
        );
        Require(HiddenMembers.All(static name => !string.IsNullOrEmpty(name)), $"{nameof(HiddenMembers)} must not contain an empty name");
        RequireTime(MaxStreamTime, nameof(MaxStreamTime));
        RequireTime(RegistryTimeout, nameof(RegistryTimeout));
    }

    private static void RequireTime(TimeSpan value, string name) =>
        Require(value > TimeSpan.Zero && value <= TimeSpan.FromDays(MaxDays), $"{name} must be positive and at most {MaxDays} days");

    private static void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException("dashboard options: " + rule);
        }
    }
}
