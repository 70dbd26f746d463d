// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EntityFrameworkCore;

/// <summary>A job that was committed, and that the cluster may not have yet.</summary>
internal sealed class OutboxRow
{
    public long Id { get; set; }

    public required string Queue { get; set; }

    /// <summary>Gets or sets the serialized command that adds the job.</summary>
    public required byte[] Command { get; set; }

    /// <summary>Gets or sets why the cluster has rejected the job. Null if it has not.</summary>
    public string? Error { get; set; }
}
