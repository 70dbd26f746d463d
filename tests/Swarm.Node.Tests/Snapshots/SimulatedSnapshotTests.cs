// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Checks snapshots and moves under random faults. <c>eng/checks/simulate.sh snapshots</c> runs more seeds, or replays one.</summary>
[Slow]
public sealed class SimulatedSnapshotTests
{
    [Fact]
    public void RandomFaults() =>
        SimulatedScenarios.AssertPass(
            effects: [.. Enum.GetNames<SnapshotFault>(), .. Enum.GetNames<SnapshotPath>()],
            fast: 1,
            all: 30,
            static seed => new SnapshotScenario(seed, [.. Enumerable.Range(0, 7)]),
            failedBefore: 23
        );

    private sealed record SnapshotScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
    {
        public override string Name => "snapshots";

        public override SimulatedResult Run(bool keepsLogs = false)
        {
            using var world = new SimulatedSnapshots(Seed, keepsLogs);
            string? error = null;
            try
            {
                world.Simulate(Kept);
            }
            catch (Exception e)
            {
                error = e is InvariantViolationException ? e.Message : e.ToString();
                world.NoteState();
            }

            return new SimulatedResult(error, world.History, world.Effects);
        }
    }
}
