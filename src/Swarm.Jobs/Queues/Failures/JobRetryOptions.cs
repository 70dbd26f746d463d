// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Controls how failed attempts are retried. By default, retries continue for about a day. Not thread-safe.</summary>
/// <remarks>A schedule's job is not retried after the next occurrence.</remarks>
public sealed class JobRetryOptions
{
    private const double Jitter = 0.25;

    /// <summary>Gets or sets the maximum number of retries after an exception or timeout.</summary>
    /// <value>Default: 32. At least 0. Independent of the other options.</value>
    public int MaxRetries { get; set; } = 32;

    /// <summary>Gets or sets the delay before the first retry. It doubles with each retry (exponential backoff).</summary>
    /// <value>Default: 5 s. From 0 to <see cref="MaxDelay"/>.</value>
    public TimeSpan Delay { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the maximum delay for exponential backoff.</summary>
    /// <value>Default: 1 hour. At most 366 days.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// Gets or sets explicit retry delays to use instead of exponential backoff. The last delay is reused up to <see cref="MaxRetries"/>.
    /// </summary>
    /// <value>Default: empty. Each from 0 to 366 days.</value>
    public IReadOnlyList<TimeSpan> Delays { get; set; } = [];

    /// <summary>
    /// Gets or sets whether delays vary by up to 25% in either direction, so that jobs that fail together do not retry together.
    /// </summary>
    /// <value>Default: true.</value>
    public bool UseJitter { get; set; } = true;

    /// <summary>
    /// Gets or sets a function that computes the retry delay, which is used without jitter. If it returns null or throws, the other options
    /// apply.
    /// </summary>
    /// <value>Default: null. The function must be thread-safe. Results are clamped to between 0 and 366 days.</value>
    public Func<JobRetryContext, TimeSpan?>? DelayGenerator { get; set; }

    /// <summary>Computes the retry delay, ignoring <see cref="DelayGenerator"/>.</summary>
    /// <param name="retry">The 1-based retry number.</param>
    /// <param name="seed">A jitter seed that is unique to the attempt.</param>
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

    /// <summary>Gets the 1-based number of the upcoming retry.</summary>
    public required int RetryNumber { get; init; }
}
