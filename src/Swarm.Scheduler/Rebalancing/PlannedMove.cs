// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Internal;

/// <summary>The move of a running task to another node. Immutable.</summary>
/// <param name="Task">The task. Its node stops it after the new task runs.</param>
/// <param name="ToNodeId">The id of the node for the new task.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlannedMove(ClusterTask Task, string ToNodeId);
