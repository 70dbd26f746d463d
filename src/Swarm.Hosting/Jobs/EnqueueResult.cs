// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The result of an enqueue. Immutable.</summary>
public sealed class EnqueueResult
{
    /// <summary>Gets the id of the job in its queue.</summary>
    public required string Id { get; init; }
}
