// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent;

/// <summary>One write to a <see cref="TaskStateStore"/>.</summary>
/// <param name="TaskId">The task ID.</param>
/// <param name="Value">The new value, or null to delete the task.</param>
internal sealed record TaskStateWrite(string TaskId, StoredTask? Value);
