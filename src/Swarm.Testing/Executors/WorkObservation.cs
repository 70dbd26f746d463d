// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>The state of a task's work, observed without the executor.</summary>
/// <param name="Running">The number of running instances. 0 or 1 is correct. A higher number means that the work was started twice.</param>
/// <param name="Starts">The number of starts since the task was created. Null if unknown.</param>
/// <param name="HasLeftovers">True if anything of the task exists in the storage location of the executor: running, prepared or
/// ended.</param>
public readonly record struct WorkObservation(int Running, int? Starts, bool HasLeftovers);
