// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Options for <see cref="FaultyProposer"/>: the kinds and number of faults.</summary>
internal sealed class FaultyProposerOptions
{
    /// <summary>Gets or sets the number of leadership terms that end with a fault. After them, the log has no faults.</summary>
    /// <value>0 or more; default 5.</value>
    public int FaultyTerms { get; set; } = 5;

    /// <summary>
    /// Gets or sets the maximum number of proposals that a faulty term appends before it drops the others. Each term has a random number up
    /// to this limit.
    /// </summary>
    /// <value>1 or more; default 8.</value>
    public int MaxProposalsPerFaultyTerm { get; set; } = 8;

    /// <summary>
    /// Gets or sets the maximum delay of commits. It is also the maximum time from the first dropped proposal to the end of the term, and
    /// between two terms.
    /// </summary>
    /// <value>Not negative; default 50 ms.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Checks the values of all options.</summary>
    /// <exception cref="ArgumentException">A value is out of its range.</exception>
    internal void Validate()
    {
        if (FaultyTerms < 0 || MaxProposalsPerFaultyTerm < 1 || MaxDelay < TimeSpan.Zero)
        {
            throw new ArgumentException(
                "FaultyProposerOptions: FaultyTerms and MaxDelay must not be negative, MaxProposalsPerFaultyTerm must be at least 1."
            );
        }
    }
}
