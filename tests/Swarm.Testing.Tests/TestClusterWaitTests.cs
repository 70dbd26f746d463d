// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Testing.Tests;

/// <summary>Tests that a wait on the real clock also notices changes that involve no commit.</summary>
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

        // Raises the workload's event without a commit.
        cluster.Workload.RaiseChanged();

        await waiting.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task WaitUntil_Canceled_ThrowsAndKeepsTheCluster(bool isFake)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, Time = isFake ? new FakeTimeProvider() : TimeProvider.System }
        );
        using var stop = new CancellationTokenSource();
        bool Cancel()
        {
            stop.Cancel();
            return false;
        }

        OperationCanceledException error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            cluster.WaitUntilAsync("never", _ => Cancel(), cancellationToken: stop.Token)
        );

        Assert.Equal(stop.Token, error.CancellationToken);
        await cluster.ConvergeAsync();
    }

    [Fact]
    public async Task Calls_AlreadyCanceled_ChangeNothing()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, Time = new FakeTimeProvider() }
        );
        var cancelled = new CancellationToken(canceled: true);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => TestCluster.StartAsync(1, 0, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cluster.AddWorkerAsync(cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cluster.StopAsync(cluster.Leader, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cluster.KillAsync(cluster.Leader, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cluster.AdvanceAsync(TimeSpan.FromSeconds(1), cancelled));

        Assert.NotNull(Assert.Single(cluster.Nodes).Node);
    }
}
