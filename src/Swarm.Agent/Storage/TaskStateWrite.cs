// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent;

/// <summary>One write to an <see cref="ITaskStateStore"/>.</summary>
/// <param name="TaskId">The id of the task.</param>
/// <param name="Value">The new value. Null deletes the task.</param>
public sealed record TaskStateWrite(string TaskId, StoredTask? Value);
