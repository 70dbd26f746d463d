// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>How soon other hosts get the jobs, keys and locks of a host that has failed. Not thread-safe.</summary>
public sealed class NodeLeaseOptions
{
    internal static readonly TimeSpan DefaultDuration = FailoverBudget.LeaseDuration;

    /// <summary>
    /// Gets or sets the time after which another node can get the keys, jobs, locks and leader-only work of a failed node.
    /// If no manager responds for two thirds of this time, the work gets a stop request. It then has one fifth of this time to end.
    /// </summary>
    /// <value>Default: 6 s. From 6 s to 15 s. The nodes of a cluster can have different values.</value>
    public TimeSpan Duration { get; set; } = DefaultDuration;

    /// <summary>
    /// Gets or sets the same time as <see cref="Duration"/>, for jobs that have run for 10 s. They continue without a manager for two
    /// thirds of this time. After the real loss of their host, they wait for the whole time before they run again.
    /// </summary>
    /// <value>Default: 45 s. From <see cref="Duration"/> to 1 hour.</value>
    public TimeSpan LongJobDuration { get; set; } = TimeSpan.FromSeconds(45);

    internal NodeLeaseOptions Copy() => (NodeLeaseOptions)MemberwiseClone();
}
