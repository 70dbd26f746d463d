// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Swarm.Runtime;

namespace Swarm.Testing.Tests;

/// <summary>Tests clusters whose nodes run work defined by the test itself.</summary>
public sealed class ConfigureNodeTests
{
    private readonly Channel<string> _reports = Channel.CreateUnbounded<string>();
    private int _programs;

    [Fact]
    public async Task AddWork_ItsNodeIsKilled_TheCopiesEndAndStartOnOtherNodes()
    {
        await using TestCluster cluster = await StartAsync(static node => node.AddReplicated<Reporter>("reporter", replicas: 3));
        await cluster.ConvergeAsync();
        string[] starts = await ReadAsync(3);
        string killed = starts[0].Split(' ')[0];
        int lost = starts.Count(s => s == $"{killed} starts");

        await cluster.KillAsync(cluster.Nodes.Single(n => n.Name == killed));
        Assert.All(await ReadAsync(lost), r => Assert.Equal($"{killed} ends", r));
        await cluster.ConvergeAsync();

        Assert.All(await ReadAsync(lost), r => Assert.Matches($"^(?!{killed} )node-[123] starts$", r));
    }

    [Fact]
    public async Task AddLeaderOnly_ItsNodeIsKilled_EndsThereAndStartsOnAnotherNode()
    {
        await using TestCluster cluster = await StartAsync(static node => node.AddLeaderOnly<Reporter>());
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(30));
        string killed = (await ReadAsync(1))[0].Split(' ')[0];

        await cluster.KillAsync(cluster.Nodes.Single(n => n.Name == killed));
        Assert.Equal([$"{killed} ends"], await ReadAsync(1));
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(1));

        Assert.Matches($"^(?!{killed} )node-[123] starts$", Assert.Single(await ReadAsync(1)));
    }

    [Fact]
    public async Task AddWork_AllManagersAreKilled_TheFirstOneStartsWithoutALeader()
    {
        await using TestCluster cluster = await StartAsync(static node => node.AddReplicated<Reporter>("reporter", replicas: 3));
        await cluster.ConvergeAsync();
        foreach (TestClusterNode node in cluster.Nodes)
        {
            await cluster.KillAsync(node);
        }

        await cluster.StartAsync(cluster.Nodes[0]);
        Assert.Throws<InvalidOperationException>(() => cluster.Leader);

        await cluster.StartAsync(cluster.Nodes[1]);
        await cluster.ConvergeAsync();
    }

    [Fact]
    public async Task AddWork_AndTheWorkloadOfTheCluster_RunTogether()
    {
        await using TestCluster cluster = await StartAsync(static node => node.AddReplicated<Reporter>("reporter"));
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas: 5));
        await cluster.ConvergeAsync();

        Assert.Equal(5, cluster.Workload.Running.Count);
        Assert.EndsWith(" starts", Assert.Single(await ReadAsync(1)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StartAsync_ProgramThatIsNotValid_ThrowsItsError()
    {
        ArgumentException e = await Assert.ThrowsAsync<ArgumentException>(() =>
            StartAsync(static node => node.AddReplicated<Reporter>("reporter").AddReplicated<Reporter>("reporter"))
        );

        Assert.Contains("'reporter' is already registered", e.Message, StringComparison.Ordinal);
    }

    private Task<TestCluster> StartAsync(Action<ISwarmBuilder> configure) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = node =>
                {
                    // The nodes start in name order.
                    node.Services.AddSingleton(new Reports($"node-{++_programs}", _reports.Writer));
                    configure(node);
                },
            }
        );

    private async Task<string[]> ReadAsync(int count)
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        string[] reports = new string[count];
        for (int i = 0; i < count; i++)
        {
            reports[i] = await _reports.Reader.ReadAsync(limit.Token);
        }

        return reports;
    }

    private sealed record Reports(string Node, ChannelWriter<string> Writer);

    private sealed class Reporter(Reports reports, TimeProvider time) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            reports.Writer.TryWrite($"{reports.Node} starts");
            try
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, time, stoppingToken);
            }
            finally
            {
                reports.Writer.TryWrite($"{reports.Node} ends");
            }
        }
    }
}
