// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Gateway.Tests.Support;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.ServiceDiscovery;
using Swarm.Testing;

namespace Swarm.Gateway.Tests;

/// <summary>Reaches a web server that listens on its node's loopback interface, through a real manager and agent.</summary>
public sealed class BackendTunnelTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Gateway_ReachesOnlyTheBackendPort_DirectlyOrThroughATunnel()
    {
        await using var servers = new HttpsGateway();
        int web = (await servers.AddServerAsync(static http => http.Response.WriteAsync("shop"))).Port;
        int admin = (await servers.AddServerAsync(static _ => Task.CompletedTask)).Port;
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                ConfigureNode = node =>
                {
                    node.Services.AddSingleton(new Ports(web, admin));
                    node.AddReplicated<Shop>("shop", replicas: 1, configure: static service =>
                        service.Label(GatewayLabels.Host, "shop.example")
                    );
                },
            },
            Cancellation
        );
        await using var endpoints = new SwarmEndpoints(cluster.Client);
        SwarmEndpoint? found = null;
        await Eventually.TrueAsync("the task reports its ports", async () =>
        {
            found = (await endpoints.FindAsync(new EndpointQuery("shop") { IsGateway = true }, Cancellation)).Endpoints.SingleOrDefault();
            return found is not null;
        });
        await using GatewayApp gateway = await GatewayApp.StartAsync(client: cluster.Client);
        (string Label, SwarmEndpoint Endpoint)[] ways =
        [
            ("local", found! with { Id = "unknown-to-the-managers", Host = "127.0.0.1", IsLoopbackOnly = true }),
            ("remote", found with { Host = "another-machine", IsLoopbackOnly = true }),
            ("refused", found with { Host = "localhost", Port = TestPorts.Take() }),
        ];

        foreach ((string name, SwarmEndpoint endpoint) in ways)
        {
            gateway.Cluster.Put(name, [(GatewayLabels.Host, name)], endpoint);
            await gateway.UntilAsync(name, "/", "shop");
        }

        Assert.Equal(web, found.TunnelPort);
        await AssertDeniedAsync(cluster, new TaskRequest { TaskId = found.Id, Connect = (uint)admin });
        await AssertDeniedAsync(
            cluster,
            new TaskRequest
            {
                TaskId = found.Id,
                Exec = new ExecStart { Command = { "sh" } },
            }
        );
    }

    private static async Task AssertDeniedAsync(TestCluster cluster, TaskRequest request)
    {
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(async () =>
        {
            await using TaskChannel channel = await TaskChannel.OpenBackendAsync(
                cluster.Client.Invoker,
                request,
                TimeProvider.System,
                Cancellation
            );
            await channel.ReadAsync(Cancellation);
        });
        Assert.Equal(SwarmErrorCode.PermissionDenied, error.Code);
    }

    private sealed record Ports(int Web, int Admin);

    private sealed class Shop(InProcessTaskContext task, Ports ports) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            task.ReportPort(ports.Web, "http");
            task.ReportPort(ports.Admin, "admin");
            return new TaskCompletionSource().Task.WaitAsync(stoppingToken);
        }
    }
}
