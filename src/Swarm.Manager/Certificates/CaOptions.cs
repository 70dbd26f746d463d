// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for the certificate service.</summary>
internal sealed class CaOptions
{
    /// <summary>The maximum number of certificates that are being signed or stored at the same time. Minimum: 1. Default: 64.</summary>
    public int MaxSignaturesInFlight { get; set; } = 64;

    /// <summary>
    /// The maximum number of calls that can wait for a certificate at the same time. More calls are rejected. Minimum: 1. Default: 10,000.
    /// </summary>
    public int MaxWaiters { get; set; } = 10_000;

    /// <summary>The maximum time that a call waits for a certificate. After this time, the response contains the current state.</summary>
    internal static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>The time between two attempts to store a certificate. Must be greater than zero. Default: 1 s.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The time between two attempts to sign a certificate, if an external authority is not reachable.</summary>
    internal static readonly TimeSpan ExternalRetryDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The time for which a change of the root certificate waits for a node that is not available. The node can return later: the managers
    /// accept the last certificate that they issued to it. Must not be negative. Default: 30 s.
    /// </summary>
    public TimeSpan RootRotationPatience { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The maximum size of a certificate request in bytes.</summary>
    internal const int MaxRequestBytes = 16 * 1024;

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.AtLeast(MaxSignaturesInFlight, 1, nameof(MaxSignaturesInFlight));
        OptionCheck.AtLeast(MaxWaiters, 1, nameof(MaxWaiters));
        OptionCheck.Positive(RetryDelay, nameof(RetryDelay));
        OptionCheck.NotNegative(RootRotationPatience, nameof(RootRotationPatience));
    }
}
