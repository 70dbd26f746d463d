// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Testing.Tests;

/// <summary>Tests that a wait with the real clock also notices changes without a commit.</summary>
public sealed class TestClusterWaitTests
{
    [Fact]
    public async Task UntilAsync_OnlyTheWorkloadChanges_IsSeen()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 1 });
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 1));
        await cluster.ConvergeAsync();
        int looks = 0;
        Task waiting = cluster.WaitUntilAsync("the workload has changed", _ => ++looks > 1);

        // This raises the event of the workload without a commit.
        cluster.Workload.RaiseChanged();

        await waiting.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }
}
