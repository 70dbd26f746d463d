// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>The first of several managers must report that it would create a second cluster while that can still be prevented.</summary>
public sealed class SecondClusterRiskTests : IDisposable
{
    private const string Setting = "--no-new-cluster (in C#: SwarmNodeOptions.Cluster.CanCreate";

    private readonly NodeWorld _world = new();
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose()
    {
        _world.Dispose();
        _temporary.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void FirstManager_OthersJoin_IsDegradedUntilItRestartsWithASafeSetting(bool usesToken)
    {
        using var directory = new NodeStateDirectory(_temporary.At("state"), _world.Issuer);
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode first = _world.Node(machine, identity: directory);
            await first.StartAsync(TestContext.Current.CancellationToken);
            await _world.JoinAsync(_world.AddMachine("worker"), first, machine, NodeRole.Worker);
            await _world.WaitUntilAsync(() => Check(first).Status == HealthStatus.Healthy);
            Assert.Equal(0, _world.Logged(Setting));

            SimulatedMachine other = _world.AddMachine("b");
            SwarmNode second = await _world.JoinAsync(other, first, machine, NodeRole.Manager);
            await _world.JoinAsync(_world.AddMachine("c"), first, machine, NodeRole.Manager);
            await _world.WaitUntilAsync(() => Check(second).Status == HealthStatus.Healthy);
            Assert.Equal(HealthStatus.Degraded, Check(first).Status);
            Assert.Contains(Setting, Check(first).Description, StringComparison.Ordinal);
            Assert.Equal(1, _world.Logged(Setting));

            await first.StopAsync();
            SwarmNode safe = _world.Node(
                machine,
                usesToken ? NodeWorld.Join(second, other.Endpoint, NodeRole.Manager) : NoNewCluster,
                directory
            );
            await safe.StartAsync(TestContext.Current.CancellationToken);
            await _world.WaitUntilAsync(() => Check(safe).Status == HealthStatus.Healthy);
            Assert.Equal(1, _world.Logged(Setting));
        });
    }

    [Fact]
    public void CanCreate_IsFalse_AnEmptyStateDirectoryFailsTheStart() =>
        _world.Run(async () =>
        {
            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => _world.StartAsync(_world.AddMachine("a"), NoNewCluster));

            Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        });

    private static void NoNewCluster(SwarmNodeOptions options) => options.Cluster.CanCreate = false;

    private static HealthCheckResult Check(SwarmNode node) => SwarmNodeHealthCheck.Check(node.Status, HealthStatus.Unhealthy);
}
