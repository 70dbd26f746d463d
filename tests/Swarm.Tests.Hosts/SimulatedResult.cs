// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>The result of a <see cref="Scenario"/>.</summary>
/// <param name="Error">The error, or null if the scenario passed.</param>
/// <param name="History">The event log, with one event per line.</param>
/// <param name="Effects">How many times each kind of action took effect, excluding rejected commands.</param>
internal sealed record SimulatedResult(string? Error, string History, IReadOnlyDictionary<string, int> Effects);
