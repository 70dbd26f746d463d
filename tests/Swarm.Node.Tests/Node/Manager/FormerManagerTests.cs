// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>The Raft services must reject a former manager, but accept a new one that the receiving member does not know yet.</summary>
public sealed class FormerManagerTests : IDisposable
{
    private const ulong UnknownMember = 77;

    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void OldCertificate_ActsAsAnUnknownMember_IsRejectedByAllManagers() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            NodeCredentials old = machines[2].Directory.Identity.Load(null)!;
            await Task.Delay(TimeSpan.FromMinutes(1), _world.Time);
            await NodeWorld.SetRoleAsync(nodes[0], nodes[2], NodeRole.Worker);
            await _world.WaitUntilAsync("c is a worker", () =>
                nodes[..2].All(n => n.Manager!.Writer.Committed.Get<Node>(old.NodeId)!.Role == NodeRole.Worker)
            );

            foreach (SimulatedMachine machine in machines[..2])
            {
                await using IRpcConnection connection = _world.Connect(machine, old);
                await AssertDeniedAsync(ExchangeAsync(connection));
                await AssertDeniedAsync(SendHeartbeatAsync(connection));
            }
        });

    [Fact]
    public void NewCertificate_OfAWorkerThatWasPromotedWhileAManagerWasOff_IsAccepted() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SimulatedMachine promoted = _world.AddMachine("d");
            SwarmNode worker = await _world.JoinAsync(promoted, nodes[0], machines[0], NodeRole.Worker);
            await _world.WaitUntilAsync("c knows d", () =>
                nodes[2].Manager!.Writer.Committed.Get<Node>(worker.NodeId)?.Certificate.Certificate_.IsEmpty == false
            );
            await Task.Delay(TimeSpan.FromMinutes(1), _world.Time);
            await nodes[2].StopAsync();
            await NodeWorld.SetRoleAsync(nodes[0], worker, NodeRole.Manager);
            await _world.WaitUntilAsync("d is a manager", () => worker.Manager is not null);
            foreach (SwarmNode node in new[] { worker, nodes[1], nodes[0] })
            {
                await node.StopAsync();
            }

            await _world.StartAsync(machines[2]);

            await using IRpcConnection connection = _world.Connect(machines[2], promoted.Directory.Identity.Load(null)!);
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

        // Encodes the "message" field, with type MsgHeartbeat and the sender.
        await connection.Invoker.AsyncUnaryCall(method, null, default, [0x0a, 4, 0x08, 8, 0x18, (byte)UnknownMember]);
    }
}
