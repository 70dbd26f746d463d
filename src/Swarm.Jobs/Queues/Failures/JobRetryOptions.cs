// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>How often and when a job runs again after a failed attempt. The defaults last about a day. Not thread-safe.</summary>
/// <remarks>The job of a schedule gets no retry after the next planned time.</remarks>
public sealed class JobRetryOptions
{
    private const double Jitter = 0.25;

    /// <summary>Gets or sets the number of further attempts after an exception or a timeout.</summary>
    /// <value>Default: 32. At least 0. No other option raises or lowers this number.</value>
    public int MaxRetries { get; set; } = 32;

    /// <summary>Gets or sets the delay before the first retry. It doubles with each retry (exponential backoff).</summary>
    /// <value>Default: 5 s. From 0 to <see cref="MaxDelay"/>.</value>
    public TimeSpan Delay { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the delay at which the doubling ends.</summary>
    /// <value>Default: 1 hour. At most 366 days.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets the delays before the retries, instead of the doubling. The last one repeats, until <see cref="MaxRetries"/>.</summary>
    /// <value>Default: empty. Each from 0 to 366 days.</value>
    public IReadOnlyList<TimeSpan> Delays { get; set; } = [];

    /// <summary>Gets or sets whether each of these delays is up to a quarter shorter or longer. So jobs that have failed together do not return together.</summary>
    /// <value>Default: true.</value>
    public bool UseJitter { get; set; } = true;

    /// <summary>Gets or sets a function for the delay before a retry. If it returns null or throws, the other options apply. Its result gets no jitter.</summary>
    /// <value>Default: null. It must be thread-safe. Results are limited to the range from 0 to 366 days.</value>
    public Func<JobRetryContext, TimeSpan?>? DelayGenerator { get; set; }

    /// <summary>Gets the delay by the options other than <see cref="DelayGenerator"/>.</summary>
    /// <param name="retry">The number of the retry, from 1.</param>
    /// <param name="seed">Differs for each attempt.</param>
    internal TimeSpan GetDelay(int retry, long seed)
    {
        TimeSpan delay = Delays.Count > 0 ? Delays[Math.Min(retry, Delays.Count) - 1] : ExponentialBackoff.GetDelay(Delay, MaxDelay, retry);

        // Hashing spreads out consecutive seeds, and keeps simulations reproducible.
        double fraction = (double)BitConverter.ToUInt32(SHA256.HashData(BitConverter.GetBytes(seed)), 0) / uint.MaxValue;
        return UseJitter ? delay * (1 - Jitter + (2 * Jitter * fraction)) : delay;
    }

    internal JobRetryOptions Copy()
    {
        var copy = (JobRetryOptions)MemberwiseClone();
        copy.Delays = [.. Delays ?? []];
        return copy;
    }
}

/// <summary>A failed attempt, for <see cref="JobRetryOptions.DelayGenerator"/>. Immutable.</summary>
public sealed class JobRetryContext
{
    /// <summary>Gets the exception.</summary>
    public required Exception Exception { get; init; }

    /// <summary>Gets the number of the retry that follows, from 1.</summary>
    public required int RetryNumber { get; init; }
}
