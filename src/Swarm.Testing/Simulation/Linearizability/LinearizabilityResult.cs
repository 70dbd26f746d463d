// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>The result of the <see cref="LinearizabilityChecker"/>.</summary>
/// <param name="Verdict">The verdict.</param>
/// <param name="StatesExplored">The number of visited states, for all keys together.</param>
/// <param name="Report">Empty if the history is linearizable. Otherwise the key, the longest possible order, and the operations that do not
/// fit into it.</param>
internal sealed record LinearizabilityResult(LinearizabilityVerdict Verdict, long StatesExplored, string Report);
