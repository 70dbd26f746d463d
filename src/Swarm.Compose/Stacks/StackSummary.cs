// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A stack in a list of stacks. Immutable.</summary>
/// <param name="Name">The name.</param>
/// <param name="Services">The number of services.</param>
public sealed record StackSummary(string Name, int Services);
