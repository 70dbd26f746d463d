// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Fault injection options for <see cref="FaultyProposer"/>.</summary>
internal sealed class FaultyProposerOptions
{
    /// <summary>Gets or sets how many leadership terms end in a fault before the log becomes reliable.</summary>
    /// <value>Must not be negative. The default is 5.</value>
    public int FaultyTerms { get; set; } = 5;

    /// <summary>
    /// Gets or sets the upper bound on the random number of proposals a faulty term accepts before it starts dropping them.
    /// </summary>
    /// <value>Must be at least 1. The default is 8.</value>
    public int MaxProposalsPerFaultyTerm { get; set; } = 8;

    /// <summary>
    /// Gets or sets the maximum commit delay. This also bounds the gap between terms and the time from the first dropped proposal to loss
    /// of leadership.
    /// </summary>
    /// <value>Must not be negative. The default is 50 ms.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (FaultyTerms < 0 || MaxProposalsPerFaultyTerm < 1 || MaxDelay < TimeSpan.Zero)
        {
            throw new ArgumentException(
                "FaultyProposerOptions: FaultyTerms and MaxDelay must not be negative, and MaxProposalsPerFaultyTerm must be at least 1."
            );
        }
    }
}
