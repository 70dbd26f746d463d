// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Swarm.Testing.Tests;

/// <summary>
/// Tests that an application's work (six replicas and three kinds of leader-only work) spreads across three hosts automatically.
/// </summary>
public sealed class SpreadingWorkTests
{
    private readonly Ledger _ledger = new();
    private string _version = "1.0.0";
    private RebalanceMode _mode = RebalanceMode.Automatic;

    [Fact]
    public async Task NodesJoin_ThenOneIsKilledAndReturns_TheWorkSpreadsEachTime()
    {
        await using TestCluster cluster = await StartSpreadAsync();

        await cluster.KillAsync(cluster.Nodes[2]);
        await WaitForAsync(cluster, copies: "3 3", leases: "1 2");
        await cluster.StartAsync(cluster.Nodes[2]);

        await WaitForSpreadAsync(cluster);
    }

    [Fact]
    public async Task AllProcessesRestart_TheWorkSpreads()
    {
        await using TestCluster cluster = await StartSpreadAsync();
        foreach (TestClusterNode node in cluster.Nodes.Reverse())
        {
            await cluster.StopAsync(node);
        }

        await cluster.StartAsync(cluster.Nodes[0]);
        await WaitForAsync(cluster, copies: "6", leases: "3");
        await cluster.StartAsync(cluster.Nodes[1]);
        await cluster.StartAsync(cluster.Nodes[2]);

        await WaitForSpreadAsync(cluster);
    }

    [Fact]
    public async Task DeploymentHostByHost_TheWorkSpreads()
    {
        await using TestCluster cluster = await StartSpreadAsync();
        _version = "2.0.0";
        foreach (TestClusterNode node in cluster.Nodes)
        {
            await cluster.StopAsync(node);
            await cluster.StartAsync(node);
            await cluster.WaitUntilAsync("the new version runs", _ => _ledger.Copies.Values.Count(static p => p.Version == "2.0.0") >= 6);
        }

        await WaitForSpreadAsync(cluster);
    }

    [Fact]
    public async Task RebalanceNever_NodesJoin_NothingMoves()
    {
        _mode = RebalanceMode.Never;
        await using TestCluster cluster = await StartAsync();

        await cluster.AdvanceAsync(TimeSpan.FromSeconds(40));

        Assert.Equal(("6", "3"), (Count(_ledger.Copies.Values), Count(_ledger.Leases.Values)));
    }

    private static string Count(IEnumerable<HostProgram> programs) =>
        string.Join(' ', programs.CountBy(static p => p).Select(static p => p.Value).Order());

    private Task WaitForSpreadAsync(TestCluster cluster) => WaitForAsync(cluster, copies: "2 2 2", leases: "1 1 1");

    private async Task WaitForAsync(TestCluster cluster, string copies, string leases)
    {
        await cluster.WaitUntilAsync($"the hosts have {copies} copies", _ => Count(_ledger.Copies.Values) == copies);
        await cluster.WaitUntilAsync($"the hosts have {leases} leases", _ => Count(_ledger.Leases.Values) == leases);
        Assert.Empty(_ledger.RanTwice);
    }

    private async Task<TestCluster> StartSpreadAsync()
    {
        TestCluster cluster = await StartAsync();
        await WaitForSpreadAsync(cluster);
        return cluster;
    }

    // The first host gets all the work, then two more hosts join.
    private async Task<TestCluster> StartAsync()
    {
        TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 1,
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = node =>
                {
                    node.Services.AddSingleton(new HostProgram(_version, _ledger))
                        .Configure<SwarmNodeOptions>(o => o.Placement.Rebalance = _mode);
                    node.AddReplicated<Copy>("mailer", replicas: 6, _version)
                        .AddLeaderOnly<Only>("a")
                        .AddLeaderOnly<Only>("b")
                        .AddLeaderOnly<Only>("c");
                },
            }
        );
        await WaitForAsync(cluster, copies: "6", leases: "3");
        await cluster.AddWorkerAsync();
        await cluster.AddWorkerAsync();
        return cluster;
    }

    private sealed class Ledger
    {
        public ConcurrentDictionary<string, HostProgram> Copies { get; } = new();

        public ConcurrentDictionary<string, HostProgram> Leases { get; } = new();

        public ConcurrentQueue<string> RanTwice { get; } = new();
    }

    private sealed class HostProgram(string version, Ledger ledger)
    {
        public string Version => version;

        public Ledger Ledger => ledger;
    }

    private sealed class Copy(HostProgram program, InProcessTaskContext task) : Work(program, program.Ledger.Copies, task.TaskName);

    private sealed class Only(HostProgram program, LeaderContext term) : Work(program, program.Ledger.Leases, term.Name);

    // Not a BackgroundService: it would run on the thread pool, and the fake clock would not wait for it.
    private abstract class Work(HostProgram program, ConcurrentDictionary<string, HostProgram> running, string name) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            if (!running.TryAdd(name, program))
            {
                program.Ledger.RanTwice.Enqueue(name);
            }

            // The token is also canceled if the host is killed.
            cancellationToken.Register(End);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            End();
            return Task.CompletedTask;
        }

        private void End() => running.TryRemove(KeyValuePair.Create(name, program));
    }
}
