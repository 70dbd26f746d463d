// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Cluster-wide limits for a queue. The leader enforces them exactly, even across elections. Not thread-safe.</summary>
/// <remarks>
/// Set the limits on the hosts that run the jobs. If hosts disagree, for example during a deployment, the strictest limits apply.
/// </remarks>
public sealed class JobLimitOptions
{
    /// <summary>Gets or sets the maximum number of concurrent jobs.</summary>
    /// <value>At least 1, or null (the default) for no limit.</value>
    public int? MaxConcurrency { get; set; }

    /// <summary>Gets or sets the maximum number of concurrent jobs per <see cref="EnqueueOptions.Partition"/>.</summary>
    /// <value>At least 1, or null (the default) for no limit.</value>
    public int? MaxConcurrencyPerPartition { get; set; }

    /// <summary>Gets or sets the maximum rate at which attempts start.</summary>
    /// <value>The rate, or null (the default) for no limit.</value>
    public JobRate? Rate { get; set; }

    /// <summary>Gets or sets the maximum rate at which attempts start in each <see cref="EnqueueOptions.Partition"/>.</summary>
    /// <value>The rate, or null (the default) for no limit.</value>
    public JobRate? RatePerPartition { get; set; }

    internal QueueLimits? ToMessage() =>
        (MaxConcurrency, MaxConcurrencyPerPartition, Rate, RatePerPartition) is (null, null, null, null)
            ? null
            : new QueueLimits
            {
                Total = (uint)(MaxConcurrency ?? 0),
                PerPartition = (uint)(MaxConcurrencyPerPartition ?? 0),
                Rate = Rate?.ToMessage(),
                RatePerPartition = RatePerPartition?.ToMessage(),
            };
}
