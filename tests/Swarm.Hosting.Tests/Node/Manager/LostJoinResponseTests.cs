// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers that join, but do not receive the response of the leader at first.</summary>
public sealed class LostJoinResponseTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task Joining_ResponsesAreLost_ContinuesAsTheSameMemberAtTheNextStart() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            placeB.Transport = static transport => new LossyTransport(transport, static request => request is JoinRequest);
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            SwarmNode first = _kit.Node(placeB, o =>
            {
                o.Cluster.JoinAddress = placeA.Address;
                o.Cluster.JoinToken = token;
                o.StartTimeout = TimeSpan.FromSeconds(30);
            });
            Task start = first.StartAsync(TestContext.Current.CancellationToken);
            await _kit.WaitUntilAsync("a has added b", () => ManagerKit.MemberOf(first, a) is not null);
            ulong member = ManagerKit.MemberOf(first, a)!.RaftId;
            await start;
            Assert.Contains("did not accept this manager", first.Status.ManagerProblem, StringComparison.Ordinal);
            await first.DisposeAsync();
            placeB.Transport = static transport => transport;

            SwarmNode b = await _kit.StartAsync(placeB);

            Assert.Equal(first.NodeId, b.NodeId);
            await _kit.WaitUntilAsync("both know each other", () => b.Manager!.ManagerStatuses.Members.Count == 2);
            Assert.Equal(member, ManagerKit.MemberOf(b, a)!.RaftId);
        });

    [Fact]
    public Task Joining_TheOtherManagerIsStillJoining_AsksAgain() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            int requests = 0;
            placeB.Transport = transport => new LossyTransport(transport, request =>
                request is GetUnlockKeyRequest && requests++ == 0
                    ? throw new RpcException(new Status(StatusCode.Unimplemented, "Service is unimplemented."))
                    : false
            );

            await _kit.JoinAsync(placeB, a, placeA, NodeRole.Manager);

            Assert.Equal(2, requests);
        });

    [Fact]
    public Task FirstStart_TheTransportThrows_EndsWithItsError() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            place.Transport = static transport => new BrokenTransport(transport);

            await Assert.ThrowsAsync<InvalidOperationException>(() => _kit.StartAsync(place));

            Assert.Contains(_kit.Lines, static line => line.Contains("failed with an unexpected error", StringComparison.Ordinal));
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
