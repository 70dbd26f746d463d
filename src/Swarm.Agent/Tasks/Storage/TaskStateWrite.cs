// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent;

/// <summary>One write to an <see cref="ITaskStateStore"/>.</summary>
/// <param name="TaskId">The task ID.</param>
/// <param name="Value">The new value, or null to delete the task.</param>
public sealed record TaskStateWrite(string TaskId, StoredTask? Value);
