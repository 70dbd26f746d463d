// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for one job. Immutable.</summary>
public sealed record EnqueueOptions
{
    /// <summary>Gets the id that makes the job idempotent. While the queue has a job with this id, another one is ignored.</summary>
    /// <value>Default: null, which means a new id. A case-sensitive text of 1 to 256 characters.</value>
    public string? Id { get; init; }

    /// <summary>Gets the group. Jobs of one queue with the same group run in order, one at a time.</summary>
    /// <value>Default: null, which means no order. A case-sensitive text of 1 to 256 characters.</value>
    public string? Group { get; init; }

    /// <summary>Gets the time before the first attempt.</summary>
    /// <value>Default: 0. At most 366 days. A negative time counts as 0.</value>
    public TimeSpan Delay { get; init; }
}
