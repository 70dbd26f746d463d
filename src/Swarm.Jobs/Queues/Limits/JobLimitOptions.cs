// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Limits for a queue in the whole cluster. The leader keeps them exactly, also across elections. Not thread-safe.</summary>
/// <remarks>Set them on the hosts that run the jobs. If these differ, for example during a deployment, the strictest limits apply.</remarks>
public sealed class JobLimitOptions
{
    /// <summary>Gets or sets how many jobs run at the same time.</summary>
    /// <value>Default: null, which means no limit. At least 1.</value>
    public int? MaxConcurrency { get; set; }

    /// <summary>Gets or sets how many jobs of each <see cref="EnqueueOptions.Partition"/> run at the same time.</summary>
    /// <value>Default: null, which means no limit. At least 1.</value>
    public int? MaxConcurrencyPerPartition { get; set; }

    /// <summary>Gets or sets how many attempts start in any period.</summary>
    /// <value>Default: null, which means no limit.</value>
    public JobRate? Rate { get; set; }

    /// <summary>Gets or sets how many attempts of each <see cref="EnqueueOptions.Partition"/> start in any period.</summary>
    /// <value>Default: null, which means no limit.</value>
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
