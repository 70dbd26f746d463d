// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>The state of a task's workload, observed independently of the executor.</summary>
/// <param name="Running">The number of running instances. More than 1 indicates a duplicate start.</param>
/// <param name="Starts">The number of starts since the task was created, or null if unknown.</param>
/// <param name="HasLeftovers">Whether the executor's storage holds any trace of the task, be it prepared, running or exited.</param>
public readonly record struct WorkObservation(int Running, int? Starts, bool HasLeftovers);
