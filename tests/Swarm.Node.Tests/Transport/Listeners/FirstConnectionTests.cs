// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests, with real TLS, a joining node's first connection and the first connection to a server that starts on demand.</summary>
public sealed class FirstConnectionTests
{
    private const string Heartbeat = "/docker.swarmkit.v1.Dispatcher/Heartbeat";

    private readonly TlsCluster _cluster = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Join_RealManager_GetsTheTokenOverTheConnectionOfTheRoot()
    {
        (SwarmException error, List<string> callers) = await JoinAsync(_cluster.Manager.Current!);

        Assert.Contains("the token has arrived", error.Message, StringComparison.Ordinal);
        Assert.Equal(2, callers.Count);
        Assert.Single(callers.Distinct());
    }

    // The root certificate is public, so anyone can send it.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Join_ServerSendsTheRightRootButIsNoManager_GetsNoToken(bool isWorker)
    {
        NodeCredentials server = isWorker
            ? _cluster.Issue("w1", NodeRole.Worker)
            : _cluster.Foreign(_cluster.Rogue(), "m1", NodeRole.Manager);

        (SwarmException error, List<string> callers) = await JoinAsync(server);

        Assert.Contains("cannot trust the server", error.Message, StringComparison.Ordinal);
        Assert.Single(callers);
    }

    [Fact]
    public async Task OnDemand_FirstClientResetsItsConnection_ServesTheOthers()
    {
        await using RpcServer server = await _cluster.ServeAsync(static options => options.StartsOnDemand = true);
        using (var scanner = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) })
        {
            await scanner.ConnectAsync(server.RemoteEndPoint!, Cancellation);
        }

        string[] responses = await Task.WhenAll(CallAsync(server), CallAsync(server));

        Assert.All(responses, static response => Assert.StartsWith("Worker|w1|", response, StringComparison.Ordinal));
    }

    [Fact]
    public async Task OnDemand_WithoutAClient_HoldsItsPortUntilItStops()
    {
        string address = $"127.0.0.1:{TestPorts.Take()}";
        Task<RpcServer> ServeAsync() =>
            _cluster.ServeAsync(options =>
            {
                options.StartsOnDemand = true;
                options.RemoteAddress = address;
            });

        await using (RpcServer first = await ServeAsync())
        {
            Assert.Contains(
                "address already in use",
                (await Assert.ThrowsAsync<SwarmException>(ServeAsync)).Message,
                StringComparison.Ordinal
            );
        }

        await using RpcServer second = await ServeAsync();
        Assert.StartsWith("Worker|w1|", await CallAsync(second), StringComparison.Ordinal);
    }

    private async Task<string> CallAsync(RpcServer server)
    {
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(new(_cluster.Issue("w1", NodeRole.Worker))));
        return await TlsCluster.CallAsync(connection, Heartbeat);
    }

    private async Task<(SwarmException Error, List<string> Callers)> JoinAsync(NodeCredentials credentials)
    {
        var callers = new List<string>();
        await using RpcServer server = await _cluster.ServeAsync(
            options => options.RemoteServices = [CA.BindService(new Root(_cluster.Ca, callers)), NodeCA.BindService(new Issuer(callers))],
            new NodeCredentialsSource(credentials)
        );
        var transport = new GrpcTransport(new RpcClientOptions { ConnectTimeout = TestLimits.Hang });
        var join = new JoinOptions
        {
            Token = _cluster.Ca.CreateToken(),
            MaxAttempts = 1,
            CallTimeout = TestLimits.Hang,
        };
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            new NodeEnroller(transport, CertificateIssuer.Default, TimeProvider.System).JoinAsync(
                () => server.RemoteEndPoint!.ToString(),
                join,
                Cancellation
            )
        );
        return (error, callers);
    }

    private sealed class Root(ClusterCa ca, List<string> callers) : CA.CABase
    {
        public override Task<GetRootCACertificateResponse> GetRootCACertificate(
            GetRootCACertificateRequest request,
            ServerCallContext context
        )
        {
            callers.Add(context.GetCaller().RemoteAddress);
            return Task.FromResult(new GetRootCACertificateResponse { Certificate = ca.CertificatePem });
        }
    }

    private sealed class Issuer(List<string> callers) : NodeCA.NodeCABase
    {
        public override Task<IssueNodeCertificateResponse> IssueNodeCertificate(
            IssueNodeCertificateRequest request,
            ServerCallContext context
        )
        {
            callers.Add(context.GetCaller().RemoteAddress);
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the token has arrived");
        }
    }
}
