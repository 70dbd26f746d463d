// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A summary of a deployed stack. Immutable.</summary>
/// <param name="Name">The stack name.</param>
/// <param name="Services">The number of services.</param>
public sealed record StackSummary(string Name, int Services);
