// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;
using static Swarm.Rpc.Tests.TestCalls;

namespace Swarm.Rpc.Tests;

/// <summary>Tests how connections in a simulated network open and close, and who can open them.</summary>
public sealed class InMemoryConnectionTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Connect_Partitioned_TimesOut()
    {
        var net = new TestNetwork(new TestPolicy { Decision = (_, _) => LinkDecision.Drop() });
        net.Listen();
        Task<string> answer = net.Run(() => Call(net.Connect(), "x"));
        net.Advance(10 * Second);
        Assert.Contains("no response from server:4242", Failed(answer).Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Connect_NobodyListens_IsUnavailable()
    {
        var net = new TestNetwork();
        RpcException e = Failed(net.Run(() => Call(net.Connect(), "x")));
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        Assert.Contains("nothing is listening there", RpcErrors.ToSwarmException(e).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Listener_Disposed_FailsOpenCallsAndFreesTheAddress()
    {
        var net = new TestNetwork();
        IAsyncDisposable listener = net.Listen();
        Assert.Throws<SwarmException>(() => net.Listen());
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        await listener.DisposeAsync();
        net.Drain();
        Assert.Equal(StatusCode.Unavailable, Failed(open).StatusCode);
        net.Listen();
        Assert.Equal("x!", Done(net.Run(() => Call(connection, "x"))));
    }

    [Fact]
    public async Task Connection_Disposed_EndsItsCalls()
    {
        var net = new TestNetwork();
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        await connection.DisposeAsync();
        net.Drain();
        Failed(open);
        Assert.Contains("cancelled", net.Seen);
        Assert.Throws<ObjectDisposedException>(() => connection.Invoker.AsyncUnaryCall(TestNetwork.Unary, null, default, "x"));
    }

    [Fact]
    public void Local_Listener_IsReachedFromItsHostOnlyAndIsTheNodeItself()
    {
        var net = new TestNetwork();
        net.Listen(address: "unix:///run/s", isLocal: true);
        IRpcConnection local = net.ServerHost.CreateConnector(RpcTrust.Unverified).Connect("unix:///run/s", SwarmRoleNames.Manager);
        Done(net.Run(() => Call(local, "x")));
        Assert.Equal(["x from Manager m1 True"], net.Seen);
        Assert.Equal(
            StatusCode.Unavailable,
            Failed(net.Run(() => Call(net.Connect(RpcTrust.Unverified, "unix:///run/s"), "x"))).StatusCode
        );
    }

    [Fact]
    public void Certificates_AreCheckedAtBothEnds()
    {
        var net = new TestNetwork();
        net.Listen();
        NodeCredentials foreign = ClusterCa
            .Create(net.Issuer, net.Clock.GetUtcNow())
            .IssueCredentials("x", NodeRole.Manager, "c1", TimeSpan.FromDays(1), net.Clock.GetUtcNow());
        RpcTrust Disguised(NodeCredentials c) => RpcTrust.Mutual(new NodeCredentialsSource(c.WithRoot(net.Issuer, net.Ca.CertificatePem)));
        NodeCredentials expired = net.Ca.IssueCredentials(
            "x",
            NodeRole.Manager,
            "c1",
            TimeSpan.FromHours(1),
            net.Clock.GetUtcNow().AddDays(-1)
        );
        (RpcTrust Trust, string Name, string Problem)[] rejected =
        [
            (Disguised(foreign), SwarmRoleNames.Manager, "rejected this node's certificate"),
            (Disguised(expired), SwarmRoleNames.Manager, "rejected this node's certificate"),
            (RpcTrust.RootOnly(foreign.RootPem), SwarmRoleNames.Manager, "cannot trust the server"),
            (RpcTrust.RootOnly(net.Ca.CertificatePem), SwarmRoleNames.Worker, "not valid for swarm-worker"),
        ];
        Assert.All(rejected, r =>
        {
            SwarmException error = RpcErrors.ToSwarmException(Failed(net.Run(() => Call(net.Connect(r.Trust, name: r.Name), "x"))));
            Assert.Equal(SwarmErrorCode.Unauthenticated, error.Code);
            Assert.Contains(r.Problem, error.Message, StringComparison.Ordinal);
        });

        RpcException denied = Failed(net.Run(() => Call(net.Connect(RpcTrust.RootOnly(net.Ca.CertificatePem)), "x")));
        Assert.Equal(StatusCode.PermissionDenied, denied.StatusCode);
        Assert.Empty(net.Seen);
    }
}
