// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>
/// Checks runs and sandboxes under random faults. <c>eng/checks/simulate.sh sandboxes</c> runs more seeds, or replays one.
/// </summary>
[Slow]
public sealed class SimulatedSandboxTests
{
    [Fact]
    public void RandomFaults() =>
        SimulatedScenarios.AssertPass(
            effects: [.. Enum.GetNames<SandboxFault>(), .. Enum.GetNames<SandboxPath>(), .. Enum.GetNames<SuspensionPath>()],
            fast: 2,
            all: 30,
            static seed => new SandboxScenario(seed, [.. Enumerable.Range(0, 10)]),
            failedBefore: [3, 13, 53, 60]
        );

    [Fact]
    [Level(TestLevel.Long)]
    public void SameSeed_GivesTheSameHistory()
    {
        var scenario = new SandboxScenario(Seed: 3, Kept: [0, 1]);

        SimulatedResult first = scenario.Run();

        Assert.True(first.Error is null, $"{first.Error}\n{first.History}");
        Assert.Equal(first.History.Split('\n'), scenario.Run().History.Split('\n'));
    }

    private sealed record SandboxScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
    {
        public override string Name => "sandboxes";

        public override SimulatedResult Run(bool keepsLogs = false)
        {
            using var world = new SimulatedSandboxes(Seed, keepsLogs);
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
