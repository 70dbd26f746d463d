// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EntityFrameworkCore;

/// <summary>Options for the outbox of a context. Not thread-safe.</summary>
public sealed class JobOutboxOptions
{
    /// <summary>Gets or sets how often one host of the cluster reads an empty outbox. A job starts at most this time after its commit.</summary>
    /// <value>Default: 1 s. From 10 ms to 1 hour.</value>
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromSeconds(1);
}
