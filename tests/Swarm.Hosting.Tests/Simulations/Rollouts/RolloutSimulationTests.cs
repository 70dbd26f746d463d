// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Tests.Life;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary><c>eng/simulate.sh rollouts</c> runs any number of seeds, and can repeat one.</summary>
public sealed class RolloutSimulationTests
{
    [Fact]
    public void RandomActions_KeepTheCluster_OrSayHowToRecoverIt() =>
        SimulatedScenarios.AssertPass<RolloutAction>(
            fast: 3,
            all: 300,
            static seed => new RolloutScenario(seed),
            failedBefore: [126, 361, 390, 1153, 1173, 1467, 1688, 2016, 2886, 3456, 6538, 8130, 10081, 12703, 17763]
        );
}
