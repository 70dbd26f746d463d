// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>How often and when a job runs again after a failed attempt. Not thread-safe.</summary>
public sealed class JobRetryOptions
{
    /// <summary>Gets or sets the number of further attempts after an exception or a timeout.</summary>
    /// <value>Default: 3. At least 0. No other option raises or lowers this number.</value>
    public int MaxRetries { get; set; } = 3;

    /// <summary>Gets or sets the delay before the first retry. It doubles with each retry (exponential backoff).</summary>
    /// <value>Default: 5 s. From 0 to <see cref="MaxDelay"/>.</value>
    public TimeSpan Delay { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the longest delay before a retry.</summary>
    /// <value>Default: 1 hour. At most 366 days.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromHours(1);
}
