// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Agent;

/// <summary>A task in the state store of the agent.</summary>
/// <param name="Task">The task as the manager last sent it.</param>
/// <param name="Status">The last status that the agent observed. Null before the first status.</param>
/// <param name="IsAssigned">False if the manager removed the assignment and only the cleanup remains.</param>
public sealed record StoredTask(ClusterTask Task, ClusterTaskStatus? Status, bool IsAssigned)
{
    /// <summary>Gets opaque agent state, such as a run's deadline and result. Stores must preserve it. Default: empty.</summary>
    public ByteString Data { get; init; } = ByteString.Empty;
}
