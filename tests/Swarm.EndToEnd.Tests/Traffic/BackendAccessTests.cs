// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.EndToEnd.Tests.Traffic;

/// <summary>Checks who can reach a backend, on its node's own port and through a manager.</summary>
public sealed class BackendAccessTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task OnlyGateways_ReachABackend_AndNothingElse()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        await using var admin = new SwarmClient(cluster.Socket);
        string listen = $"127.0.0.1:{ProcessCluster.FreePort()}";
        cluster.Start("node-2", "--join-addr", cluster.Address, "--join-token", cluster.WorkerToken, "--listen-remote-api", listen);
        ServiceBuilder spec = ServiceBuilder
            .Replicated("web")
            .Process(static process => process.Command(Tool.Replica).RunningWhenListening())
            .Constraint("node.hostname==node-2")
            .Label(GatewayLabels.Path, "/");
        await cluster.WaitForNodesAsync(2);
        await (await admin.Services.CreateAsync(spec, Cancellation)).WaitAsync(cancellationToken: Cancellation);
        ClusterTask task = Assert.Single(await admin.Tasks.ListAsync(cancellationToken: Cancellation));
        var backend = new TaskRequest { TaskId = task.Id, Connect = task.Status.PortStatus.Ports.Single().TargetPort };
        Assert.Equal(
            listen,
            ReportedAddress.FindDirect((await admin.Nodes.ListAsync(cancellationToken: Cancellation)).Single(n => n.Id == task.NodeId))
        );

        await using SwarmClient reader = SwarmClient.Connect(
            await admin.Clients.CreateAsync("reader", isReadOnly: true, cancellationToken: Cancellation)
        );
        string file = Path.Combine(cluster.Directory, "gateway.swarm");
        (await cluster.CtlAsync("client", "create", "gateway", "--gateway", "-o", file)).Succeeded();
        await using SwarmClient gateway = SwarmClient.FromFile(file);
        await using IRpcConnection direct = gateway.NodeConnector!.Connect(listen, task.NodeId);
        await using IRpcConnection readerDirect = reader.NodeConnector!.Connect(listen, task.NodeId);

        await Eventually.TrueAsync("the node knows the gateway", async () => await FindErrorAsync(OpenAsync(direct, backend)) is null);
        Assert.Null(await FindErrorAsync(RelayAsync(gateway)));
        Assert.Contains("client create NAME --gateway", (await FindErrorAsync(RelayAsync(reader)))?.Message, StringComparison.Ordinal);
        await AssertDeniedAsync(OpenAsync(readerDirect, backend));
        await AssertDeniedAsync(OpenAsync(direct, backend.WithConnect(22)));
        await AssertDeniedAsync(
            OpenAsync(
                direct,
                new()
                {
                    TaskId = task.Id,
                    Exec = new() { Command = { "sh" } },
                }
            )
        );
        await AssertDeniedAsync(OpenAsync(direct, new() { Data = new() { Read = new() { Layer = new() { Id = "a" } } } }));
        await Assert.ThrowsAsync<SwarmException>(() => gateway.Services.RemoveAsync("web", cancellationToken: Cancellation));

        // To whoever is looking for a manager, nothing is there.
        await using IRpcConnection misled = gateway.NodeConnector.Connect(listen, SwarmRoleNames.Manager);
        Assert.Equal(SwarmErrorCode.Unavailable, (await FindErrorAsync(OpenAsync(misled, backend)))?.Code);

        await using TaskChannel open = await OpenAsync(direct, backend);
        await open.ReadAsync(Cancellation);
        await admin.Clients.RevokeAsync("gateway", Cancellation);
        await open.Closed.WaitAsync(TestLimits.Hang, Cancellation);
        await AssertDeniedAsync(OpenAsync(direct, backend));

        Task<TaskChannel> RelayAsync(SwarmClient client) =>
            TaskChannel.OpenBackendAsync(client.Invoker, backend, TimeProvider.System, Cancellation);
    }

    private static Task<TaskChannel> OpenAsync(IRpcConnection node, TaskRequest request) =>
        TaskChannel.OpenDirectAsync(node.Invoker, request, TimeProvider.System, Cancellation);

    private static async Task AssertDeniedAsync(Task<TaskChannel> opening) =>
        Assert.Equal(SwarmErrorCode.PermissionDenied, (await FindErrorAsync(opening))?.Code);

    private static async Task<SwarmException?> FindErrorAsync(Task<TaskChannel> opening)
    {
        try
        {
            await using TaskChannel channel = await opening;
            Assert.True((await channel.ReadAsync(Cancellation))?.Accepted);
            return null;
        }
        catch (SwarmException e)
        {
            return e;
        }
    }
}
