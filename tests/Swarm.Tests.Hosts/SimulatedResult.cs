// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>The result of a <see cref="Scenario"/>.</summary>
/// <param name="Error">The error. Null if each node did what was commanded last.</param>
/// <param name="History">Everything that happened, one event in each line.</param>
/// <param name="Effects">How often each kind of action had an effect. A rejected command has none.</param>
internal sealed record SimulatedResult(string? Error, string History, IReadOnlyDictionary<string, int> Effects);
