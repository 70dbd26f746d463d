// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Pure functions that calculate when a node renews its certificate.</summary>
internal static class RenewalSchedule
{
    /// <summary>The earliest renewal time, as a fraction of the certificate's lifetime.</summary>
    internal const double Earliest = 0.5;

    /// <summary>The latest renewal time, as a fraction of the certificate's lifetime.</summary>
    internal const double Latest = 0.8;

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromHours(1);

    /// <summary>Picks a random time between 50% and 80% of the certificate's lifetime, so that nodes don't all renew together.</summary>
    /// <param name="notBefore">The start of the validity period.</param>
    /// <param name="notAfter">The end of the validity period.</param>
    /// <param name="random">The source of random numbers.</param>
    /// <returns>The renewal time, which may be in the past.</returns>
    public static DateTimeOffset Next(DateTimeOffset notBefore, DateTimeOffset notAfter, SeededRandom random)
    {
        TimeSpan life = notAfter > notBefore ? notAfter - notBefore : TimeSpan.Zero;
        return notBefore + random.NextTimeSpan(life * Earliest, life * Latest);
    }

    /// <summary>Gets the latest time that <see cref="Next"/> can return.</summary>
    /// <param name="notBefore">The start of the validity period.</param>
    /// <param name="notAfter">The end of the validity period.</param>
    /// <returns>The time at which 80% of the lifetime has elapsed.</returns>
    public static DateTimeOffset GetLatest(DateTimeOffset notBefore, DateTimeOffset notAfter) =>
        notBefore + ((notAfter - notBefore) * Latest);

    /// <summary>Gets the retry delay after a failed renewal. It starts at 5 seconds and doubles with each failure, up to 1 hour.</summary>
    /// <param name="failures">The number of consecutive failures, at least 1.</param>
    /// <returns>The delay.</returns>
    public static TimeSpan RetryAfter(int failures) => ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, failures);
}
