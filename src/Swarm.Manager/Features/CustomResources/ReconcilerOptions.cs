// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Configures one reconciler. Not thread-safe.</summary>
public sealed class ReconcilerOptions
{
    /// <summary>
    /// Gets or sets the label that marks owned services, networks, secrets, configs and volumes. When an object with this label changes, the
    /// resource named by the label's value is reconciled. Default: null, which watches no other objects.
    /// </summary>
    public string? OwnerLabel { get; set; }

    /// <summary>Gets or sets how often an unchanged resource is reconciled, from 1 second to 30 days. Default: 5 minutes.</summary>
    public TimeSpan ResyncInterval { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets how many resources are reconciled at once, from 1 to 256. Default: 4.</summary>
    public int MaxConcurrency { get; set; } = 4;

    /// <summary>Gets or sets how long a call can run before it is canceled and retried, from 1 second to 30 days. Default: 1 minute.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(1);

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxConcurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxConcurrency, 256);
        ArgumentOutOfRangeException.ThrowIfLessThan(ResyncInterval, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ResyncInterval, TimeSpan.FromDays(30));
        ArgumentOutOfRangeException.ThrowIfLessThan(Timeout, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Timeout, TimeSpan.FromDays(30));
    }
}
