// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests joining managers that initially miss the leader's response.</summary>
public sealed class LostJoinResponseTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Joining_ResponsesAreLost_ContinuesAsTheSameMemberAtTheNextStart() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            machineB.Transport = static transport => new LossyTransport(transport, static request => request is JoinRequest);
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            SwarmNode first = _world.Node(machineB, o =>
            {
                o.Cluster.JoinAddress = machineA.Endpoint;
                o.Cluster.JoinToken = token;
                o.StartTimeout = TimeSpan.FromSeconds(30);
            });
            Task start = first.StartAsync(TestContext.Current.CancellationToken);
            await _world.WaitUntilAsync("a has added b", () => NodeWorld.MemberOf(first, a) is not null);
            ulong member = NodeWorld.MemberOf(first, a)!.RaftId;
            await start;
            Assert.Contains("did not accept this manager", first.Status.ManagerProblem, StringComparison.Ordinal);
            await first.DisposeAsync();
            machineB.Transport = static transport => transport;

            SwarmNode b = await _world.StartAsync(machineB);

            Assert.Equal(first.NodeId, b.NodeId);
            await _world.WaitUntilAsync("both know each other", () => b.Manager!.ManagerStatuses.Members.Count == 2);
            Assert.Equal(member, NodeWorld.MemberOf(b, a)!.RaftId);
        });

    [Fact]
    public void Joining_TheOtherManagerIsStillJoining_AsksAgain() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            int requests = 0;
            machineB.Transport = transport => new LossyTransport(transport, request =>
                request is GetUnlockKeyRequest && requests++ == 0
                    ? throw new RpcException(new Status(StatusCode.Unimplemented, "Service is unimplemented."))
                    : false
            );

            await _world.JoinAsync(machineB, a, machineA, NodeRole.Manager);

            Assert.Equal(2, requests);
        });

    [Fact]
    public void Bootstrap_TheTransportThrows_EndsWithItsError() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            machine.Transport = static transport => new BrokenTransport(transport);

            await Assert.ThrowsAsync<InvalidOperationException>(() => _world.StartAsync(machine));

            Assert.Contains(_world.Log, static line => line.Contains("failed with an unexpected error", StringComparison.Ordinal));
        });

    private sealed class BrokenTransport(INodeTransport inner) : INodeTransport
    {
        public IRpcConnector CreateConnector(RpcTrust trust) => throw new InvalidOperationException("no TLS");

        public Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        ) => inner.ServeAsync(options, credentials, cancellationToken);
    }
}
