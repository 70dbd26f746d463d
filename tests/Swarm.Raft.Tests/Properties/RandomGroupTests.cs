// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Raft.Tests.Properties;

/// <summary>Tests random histories of <see cref="RawNode"/>s. Failures report their seed.</summary>
public sealed class RandomGroupTests
{
    private const int Steps = 10_000;

    [Fact]
    public void RandomHistories_BreakNoLaw()
    {
        ulong[] seeds = TestSeeds.Of(fast: 50, all: 200);
        var failures = new List<string>();
        var counts = new List<(int Terms, ulong Applied, int Reads, int Changes, int Snapshots, int Crashes)>();
        foreach (ulong seed in seeds)
        {
            var group = new RandomGroup(seed);
            try
            {
                group.Run(Steps);
                counts.Add(group.Counts);
            }
            catch (Exception e) when (e is Xunit.Sdk.XunitException or RaftStateException or ArgumentException or InvalidOperationException)
            {
                failures.Add($"SWARM_SEEDS={seed}: {e.GetType().Name} {e.Message.ReplaceLineEndings(" ")}");
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures.Take(20).Prepend($"{failures.Count} of {seeds.Length}")));
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{counts.Count} histories; on average {counts.Average(static c => c.Terms):F1} leaders, "
                + $"{counts.Average(static c => (double)c.Applied):F0} entries, "
                + $"{counts.Average(static c => c.Reads):F1} reads, {counts.Average(static c => c.Changes):F1} changes of members, "
                + $"{counts.Average(static c => c.Snapshots):F1} snapshots, {counts.Average(static c => c.Crashes):F0} crashes"
        );

        // An uneventful history proves nothing.
        if (seeds.Length >= 50)
        {
            Assert.True(counts.Average(static c => c.Terms) >= 5 && counts.Average(static c => (double)c.Applied) >= 30);
            Assert.True(
                counts.Average(static c => c.Reads) >= 3
                    && counts.Average(static c => c.Changes) >= 2
                    && counts.Average(static c => c.Snapshots) >= 1
            );
        }
    }
}
