// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;

namespace Swarm.Jobs;

/// <summary>The capacity that all job kinds in a queue share. Each host reads its own options at startup. Not thread-safe.</summary>
/// <remarks>These are named options, keyed by the case-insensitive name. The unnamed instance supplies defaults for all queues.</remarks>
public sealed class JobQueueOptions
{
    /// <summary>The queue that jobs use unless they set <see cref="JobOptions.Queue"/>. It does not need to be declared.</summary>
    public const string DefaultName = "default";

    /// <summary>Gets or sets how many of the queue's jobs this host runs at a time, across all kinds.</summary>
    /// <value>From 0 to 10,000. The default is 10. Use 0 for a host that only enqueues.</value>
    public int Concurrency { get; set; } = 10;

    /// <summary>Gets the cluster-wide concurrency and rate limits.</summary>
    public JobLimitOptions Limits { get; } = new();

    /// <summary>Reads these options from configuration.</summary>
    /// <param name="section">
    /// A section whose keys are option paths, such as <c>Limits:Rate</c>. A rate has the form <c>5/1s</c>. The section can be missing.
    /// </param>
    /// <exception cref="Core.SwarmException">InvalidArgument: a key is unknown, or its value is malformed.</exception>
    public void Bind(IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        JobConfiguration.Bind(section, this);
    }

    internal void Validate(string queue)
    {
        ClaimArguments.CheckOption(this, queue, Concurrency, 0, ClaimLimits.MaxConcurrency);
        ClaimArguments.CheckOption(this, queue, Limits.MaxConcurrency ?? 1, 1, int.MaxValue, "Limits.MaxConcurrency");
        ClaimArguments.CheckOption(
            this,
            queue,
            Limits.MaxConcurrencyPerPartition ?? 1,
            1,
            int.MaxValue,
            "Limits.MaxConcurrencyPerPartition"
        );
    }
}
