// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for the certificate service.</summary>
internal sealed class CaOptions
{
    /// <summary>The maximum number of certificates being signed or stored concurrently. Must be at least 1. The default is 64.</summary>
    public int MaxSignaturesInFlight { get; set; } = 64;

    /// <summary>
    /// The maximum number of calls waiting for a certificate; additional calls are rejected. Must be at least 1. The default is 10,000.
    /// </summary>
    public int MaxWaiters { get; set; } = 10_000;

    /// <summary>How long a call waits for a certificate before returning the current status.</summary>
    internal static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>The delay before retrying a failed certificate write. Must be positive. The default is 1 second.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The delay before retrying when an external CA is unreachable.</summary>
    internal static readonly TimeSpan ExternalRetryDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a root rotation waits for an unavailable node. The node can still reconnect later, because managers accept the last
    /// certificate issued to it. Must not be negative. The default is 30 seconds.
    /// </summary>
    public TimeSpan RootRotationGracePeriod { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The maximum size of a certificate request in bytes.</summary>
    internal const int MaxRequestBytes = 16 * 1024;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.AtLeast(MaxSignaturesInFlight, 1, nameof(MaxSignaturesInFlight));
        OptionCheck.AtLeast(MaxWaiters, 1, nameof(MaxWaiters));
        OptionCheck.Positive(RetryDelay, nameof(RetryDelay));
        OptionCheck.NotNegative(RootRotationGracePeriod, nameof(RootRotationGracePeriod));
    }
}
