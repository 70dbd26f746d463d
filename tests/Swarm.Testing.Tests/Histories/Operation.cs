// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Histories;

/// <summary>A kind of step in a random history: a user request or a fault.</summary>
/// <param name="Name">The name used in statistics.</param>
/// <param name="Weight">The relative probability of being selected.</param>
/// <param name="Run">Runs the step. Returns false if there is currently nothing to apply it to.</param>
internal sealed record Operation(string Name, int Weight, Func<HistoryCluster, bool> Run);
