// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Options for a join or a renewal. Do not change them after the operation has started.</summary>
public sealed class JoinOptions
{
    /// <summary>
    /// Gets or sets the join token. Null for a renewal. If a join has no token, the node trusts the first root certificate that it
    /// receives.
    /// </summary>
    public JoinToken? Token { get; set; }

    /// <summary>Gets or sets the initial availability of the node. Default: active, so the node can receive tasks immediately.</summary>
    public NodeSpec.Types.Availability Availability { get; set; } = NodeSpec.Types.Availability.Active;

    /// <summary>Gets or sets how often each step is tried. Default: 5. Minimum: 1.</summary>
    public int MaxTries { get; set; } = 5;

    /// <summary>
    /// Gets or sets the number of manager addresses that are tried in turn. A server that fails authentication is skipped, unless this many
    /// do so in a row, which suggests a wrong token. Default: 1.
    /// </summary>
    public int AddressCount { get; set; } = 1;

    /// <summary>Gets or sets the delay between two tries. Default: 2 s.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Gets or sets the timeout for one call. Default: 5 s. Must be greater than 0.</summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets the maximum number of status calls. Then the operation fails. Default: 60, which is five minutes with calls of 5 s.
    /// Minimum: 1.
    /// </summary>
    public int MaxPolls { get; set; } = 60;

    /// <summary>Gets or sets the action that receives the error of a call before the next try.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<SwarmException>? CallFailed { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (MaxTries < 1 || MaxPolls < 1)
        {
            throw new ArgumentException($"{nameof(JoinOptions)}: {nameof(MaxTries)} and {nameof(MaxPolls)} must be at least 1.");
        }

        if (CallTimeout <= TimeSpan.Zero || RetryDelay < TimeSpan.Zero)
        {
            throw new ArgumentException(
                $"{nameof(JoinOptions)}: {nameof(CallTimeout)} must be greater than 0, and delays must not be negative."
            );
        }
    }
}
