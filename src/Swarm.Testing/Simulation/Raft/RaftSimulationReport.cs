// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>The events of a <see cref="RaftSimulation"/> without an error.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Elapsed">The simulated time.</param>
/// <param name="Delivered">The number of delivered messages.</param>
/// <param name="Acknowledged">The number of client operations with a response.</param>
/// <param name="Unknown">The number of client operations with an unknown outcome.</param>
/// <param name="LeaderChanges">The number of leaders after the first one.</param>
/// <param name="Committed">The number of committed entries.</param>
/// <param name="Faults">The number of faults of each kind.</param>
/// <param name="Leader">The id of the last leader.</param>
/// <param name="SwarmKitMembers">The ids of the members that behaved like SwarmKit managers.</param>
/// <param name="Hash">The hash of all events. It is the same for the same seed and options.</param>
public sealed record RaftSimulationReport(
    ulong Seed, TimeSpan Elapsed, long Delivered, int Acknowledged, int Unknown, int LeaderChanges, ulong Committed,
    IReadOnlyDictionary<string, int> Faults, ulong Leader, IReadOnlyList<ulong> SwarmKitMembers, ulong Hash);
