// SPDX-License-Identifier: Apache-2.0
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Scheduler;

/// <summary>The move of a running task to another node. Immutable.</summary>
/// <param name="Task">The task. Its node stops it after the new task runs.</param>
/// <param name="ToNodeId">The id of the node for the new task.</param>
internal sealed record PlannedMove(ApiTask Task, string ToNodeId);
