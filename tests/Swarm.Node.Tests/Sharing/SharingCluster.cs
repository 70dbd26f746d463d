// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Sharing;

/// <summary>Starts and inspects a cluster in virtual time. Its last node is a worker.</summary>
internal static class SharingCluster
{
    public static Task<TestCluster> StartAsync(
        int managers,
        Action<ISwarmBuilder> configure,
        ConcurrentQueue<string> log,
        ulong seed = 1
    ) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = managers,
                Workers = 1,
                Seed = seed,
                Time = new FakeTimeProvider(),
                ConfigureNode = configure,
                Loggers = new SimulatedLoggers(log.Enqueue),
            }
        );

    public static T Get<T>(this TestClusterNode node)
        where T : notnull => node.Program!.Services.GetRequiredService<T>();

    public static HealthCheckResult GetHealth(this TestClusterNode node) =>
        SwarmNodeHealthCheck.Check(node.Node!.Status, HealthStatus.Unhealthy);

    public static Secret[] GetKeys(this TestCluster cluster) => [.. cluster.State.All<Secret>().Where(static s => s.Internal)];

    /// <summary>Advances time by less than a long poll takes, so that a test fails if a change is not pushed.</summary>
    public static Task SettleAsync(this TestCluster cluster) => cluster.AdvanceAsync(TimeSpan.FromSeconds(1));

    /// <summary>Kills the second and third managers, and waits until all other nodes have noticed.</summary>
    public static async Task LoseQuorumAsync(this TestCluster cluster)
    {
        await cluster.KillAsync(cluster.Nodes[1]);
        await cluster.KillAsync(cluster.Nodes[2]);
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(1));
    }

    public static async Task RestartAsync(this TestCluster cluster, TestClusterNode node)
    {
        await cluster.KillAsync(node);
        await cluster.StartAsync(node);
    }
}
