// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>The services of the consensus must reject a former manager, but accept a new one that a member does not know yet.</summary>
public sealed class FormerManagerTests : IAsyncDisposable
{
    private const ulong UnknownMember = 77;

    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task OldCertificate_ActsAsAnUnknownMember_IsRejectedByAllManagers() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            NodeCredentials old = places[2].Identity.Load(null)!;
            await Task.Delay(TimeSpan.FromMinutes(1), _kit.Time);
            await ManagerKit.SetRoleAsync(nodes[0], nodes[2], NodeRole.Worker);
            await _kit.WaitUntilAsync("c is a worker", () =>
                nodes[..2].All(n => n.Manager!.Writer.Committed.Get<Node>(old.NodeId)!.Role == NodeRole.Worker)
            );

            foreach (ManagerPlace place in places[..2])
            {
                await using IRpcConnection connection = _kit.Connect(place, old);
                await AssertDeniedAsync(ExchangeAsync(connection));
                await AssertDeniedAsync(SendHeartbeatAsync(connection));
            }
        });

    [Fact]
    public Task NewCertificate_OfAWorkerThatWasPromotedWhileAManagerWasOff_IsAccepted() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            ManagerPlace promoted = _kit.Place("d");
            SwarmNode worker = await _kit.JoinAsync(promoted, nodes[0], places[0], NodeRole.Worker);
            await _kit.WaitUntilAsync("c knows d", () =>
                nodes[2].Manager!.Writer.Committed.Get<Node>(worker.NodeId)?.Certificate.Certificate_.IsEmpty == false
            );
            await Task.Delay(TimeSpan.FromMinutes(1), _kit.Time);
            await nodes[2].StopAsync();
            await ManagerKit.SetRoleAsync(nodes[0], worker, NodeRole.Manager);
            await _kit.WaitUntilAsync("d is a manager", () => worker.Manager is not null);
            foreach (SwarmNode node in new[] { worker, nodes[1], nodes[0] })
            {
                await node.StopAsync();
            }

            await _kit.StartAsync(places[2]);

            await using IRpcConnection connection = _kit.Connect(places[2], promoted.Identity.Load(null)!);
            await ExchangeAsync(connection);
            await SendHeartbeatAsync(connection);
        });

    private static async Task AssertDeniedAsync(Task call) =>
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => call)).StatusCode);

    private static async Task ExchangeAsync(IRpcConnection connection) =>
        await new ManagerLocator.ManagerLocatorClient(connection.Invoker).ExchangeAsync(
            new ExchangeRequest { RaftId = UnknownMember, Addr = "10.0.0.77:4242" }
        );

    private static async Task SendHeartbeatAsync(IRpcConnection connection)
    {
        Marshaller<byte[]> bytes = Marshallers.Create(static (byte[] value) => value, static value => value);
        var method = new Method<byte[], byte[]>(MethodType.Unary, "docker.swarmkit.v1.Raft", "ProcessRaftMessage", bytes, bytes);

        // The field message, with the type MsgHeartbeat and the sender.
        await connection.Invoker.AsyncUnaryCall(method, null, default, [0x0a, 4, 0x08, 8, 0x18, (byte)UnknownMember]);
    }
}
