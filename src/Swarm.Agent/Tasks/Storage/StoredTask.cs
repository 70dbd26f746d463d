// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Agent;

/// <summary>A task in the agent's state store.</summary>
/// <param name="Task">The task as the manager last sent it.</param>
/// <param name="Status">The last status the agent observed, or null if there is none yet.</param>
/// <param name="IsAssigned">False if the task has been unassigned and is awaiting cleanup.</param>
internal sealed record StoredTask(ClusterTask Task, ClusterTaskStatus? Status, bool IsAssigned)
{
    /// <summary>Gets opaque agent state, such as a run's deadline and result, which stores must preserve. The default is empty.</summary>
    public ByteString Data { get; init; } = ByteString.Empty;
}
