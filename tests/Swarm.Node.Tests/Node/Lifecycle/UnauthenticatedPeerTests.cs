// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Tests.Claims;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Managers of unrelated clusters play the attacker: to the node under test, their certificates are as good as forged.</summary>
public sealed class UnauthenticatedPeerTests : IDisposable
{
    private const string Warning = "claims to be a node of another cluster";

    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void NewCluster_CalledWithForeignCertificates_StaysHealthy_AndWarnsOnce() =>
        _world.Run(async () =>
        {
            SwarmNode[] strangers = [await _world.StartAsync(_world.AddMachine("x")), await _world.StartAsync(_world.AddMachine("y"))];
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine);
            await _world.WaitUntilAsync(() => node.Status.IsReady);

            foreach (SwarmNode stranger in strangers)
            {
                await using IRpcConnection connection = stranger
                    .Context.CreateConnector()
                    .Connect(machine.Endpoint, SwarmRoleNames.Manager);
                await Assert.ThrowsAsync<RpcException>(() =>
                    new Control.ControlClient(connection.Invoker).ListNodesAsync(new()).ResponseAsync
                );
            }

            Assert.Equal(HealthStatus.Healthy, SwarmNodeHealthCheck.Check(node.Status, HealthStatus.Unhealthy).Status);
            await node.Client.Networks.CreateAsync(NetworkBuilder.Overlay("inside"));
            Assert.Equal(1, _world.Logged(Warning));
        });

    [Fact]
    public void NewCluster_CalledByItsFormerManagers_Warns_AndKeepsRunningJobs()
    {
        using ClaimWorld world = new ClaimWorld().Start();
        SimulatedMachine host = world.Machines[0];
        world.Stop(host);
        host.Directory = MachineDirectory.Create();
        world.Start(host);
        world.Until(() => world.Logged(Warning) > 0);
        world.RunFor(10);

        world.Enqueue("mail");

        world.Until(() => world.Starts("mail") == 1);
        Assert.Equal(0, host.LostLeases);
    }

    [Theory]
    [InlineData(NodeRole.Worker)]
    [InlineData(NodeRole.Manager)]
    public void Join_UnknownPeerAtTheFirstAddress_UsesTheNextOne(NodeRole role) =>
        _world.Run(async () =>
        {
            await _world.StartAsync(_world.AddMachine("stranger"));
            SwarmNode manager = await _world.StartAsync(_world.AddMachine("a"));
            JoinTokens tokens = NodeWorld.TokensOf(manager);

            SwarmNode joined = await _world.StartAsync(_world.AddMachine("b"), options =>
            {
                options.Cluster.JoinAddress = $"{_world.Machines[0].Endpoint}, {_world.Machines[1].Endpoint}";
                options.Cluster.JoinToken = role == NodeRole.Manager ? tokens.Manager : tokens.Worker;
            });

            await _world.WaitUntilAsync(() => joined.Status.IsReady);
            Assert.Equal((manager.ClusterId, role == NodeRole.Manager), (joined.ClusterId, joined.Status.HasManager));
        });
}
