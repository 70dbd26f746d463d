// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Rollouts;

/// <summary><c>eng/checks/simulate.sh rollouts</c> runs more seeds, or replays one.</summary>
public sealed class RolloutSimulationTests
{
    [Fact]
    public void RandomActions_KeepTheCluster_OrSayHowToRecoverIt() =>
        SimulatedScenarios.AssertPass<RolloutAction>(fast: 3, all: 300, static seed => new RolloutScenario(seed), 61, 81, 659);
}
