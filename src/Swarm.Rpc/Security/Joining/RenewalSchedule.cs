// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Calculates when a node renews its certificate. Pure functions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RenewalSchedule
{
    /// <summary>The earliest time for a renewal, as a fraction of the certificate's validity.</summary>
    internal const double Earliest = 0.5;

    /// <summary>The latest time for a renewal, as a fraction of the certificate's validity.</summary>
    internal const double Latest = 0.8;

    private static readonly TimeSpan RetryFirst = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryLast = TimeSpan.FromHours(1);

    /// <summary>
    /// Selects a random time after 50 to 80 % of the certificate's validity. So the nodes of a cluster do not renew at the same time.
    /// </summary>
    /// <param name="notBefore">The start of the validity.</param>
    /// <param name="notAfter">The end of the validity.</param>
    /// <param name="random">The source of random numbers.</param>
    /// <returns>The time for the renewal. It can be in the past.</returns>
    public static DateTimeOffset Next(DateTimeOffset notBefore, DateTimeOffset notAfter, SeededRandom random)
    {
        TimeSpan life = notAfter > notBefore ? notAfter - notBefore : TimeSpan.Zero;
        return notBefore + random.NextTimeSpan(life * Earliest, life * Latest);
    }

    /// <summary>Calculates the latest time that <see cref="Next"/> returns.</summary>
    /// <param name="notBefore">The start of the validity.</param>
    /// <param name="notAfter">The end of the validity.</param>
    /// <returns>The time after 80 % of the validity.</returns>
    public static DateTimeOffset GetLatest(DateTimeOffset notBefore, DateTimeOffset notAfter) =>
        notBefore + ((notAfter - notBefore) * Latest);

    /// <summary>Calculates the delay after a failed renewal: 5 s, doubled after each failure, up to 1 h.</summary>
    /// <param name="failures">The number of failures in a row, at least 1.</param>
    /// <returns>The delay.</returns>
    public static TimeSpan RetryAfter(int failures) => ExponentialBackoff.GetDelay(RetryFirst, RetryLast, failures);
}
