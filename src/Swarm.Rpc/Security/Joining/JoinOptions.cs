// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Options for joining a cluster or renewing a certificate. Do not change them after the operation has started.</summary>
public sealed class JoinOptions
{
    /// <summary>
    /// Gets or sets the join token, or null for a renewal. A node that joins without a token trusts the first root certificate it receives.
    /// </summary>
    public JoinToken? Token { get; set; }

    /// <summary>Gets or sets the node's initial availability. The default is active, so the node can receive tasks immediately.</summary>
    public NodeSpec.Types.Availability Availability { get; set; } = NodeSpec.Types.Availability.Active;

    /// <summary>Gets or sets the name that the new node is reserved for. The default is empty, which leaves it unreserved.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string ReservedFor { get; set; } = "";

    /// <summary>Gets or sets the maximum number of attempts per step. Must be at least 1. The default is 5.</summary>
    public int MaxAttempts { get; set; } = 5;

    /// <summary>
    /// Gets or sets the number of manager addresses that are tried in turn. A server that fails authentication is skipped, unless this many
    /// do so in a row, which suggests a wrong token. Default: 1.
    /// </summary>
    public int AddressCount { get; set; } = 1;

    /// <summary>Gets or sets the delay between attempts. The default is 2 seconds.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Gets or sets the per-call timeout. Must be positive. The default is 5 seconds.</summary>
    internal TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets the maximum number of status polls before the operation fails. Must be at least 1. The default is 60, or five minutes
    /// at 5 seconds per call.
    /// </summary>
    public int MaxPolls { get; set; } = 60;

    /// <summary>Gets or sets a callback that receives a failed call's error before the call is retried.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<SwarmException>? CallFailed { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (MaxAttempts < 1 || MaxPolls < 1)
        {
            throw new ArgumentException($"{nameof(JoinOptions)}: {nameof(MaxAttempts)} and {nameof(MaxPolls)} must be at least 1.");
        }

        if (CallTimeout <= TimeSpan.Zero || RetryDelay < TimeSpan.Zero)
        {
            throw new ArgumentException(
                $"{nameof(JoinOptions)}: {nameof(CallTimeout)} must be greater than 0, and delays must not be negative."
            );
        }
    }
}
