// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Internal;

/// <summary>An immutable plan to move a running task to another node.</summary>
/// <param name="Task">The task to move, which is stopped once its replacement is running.</param>
/// <param name="ToNodeId">The destination node ID.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlannedMove(ClusterTask Task, string ToNodeId);
