// SPDX-License-Identifier: Apache-2.0
#pragma warning disable xUnit1031 // Everything runs on one thread, so tasks always complete before their results are read.
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>Tests join and renewal over the in-memory network, with a small certificate service.</summary>
public class NodeEnrollerTests
{
    private readonly TestNetwork _net = new();
    private readonly JoinToken _token;
    private readonly SmallCa _service;

    public NodeEnrollerTests()
    {
        _token = _net.Ca.CreateToken();
        _service = new SmallCa(_net, _token);
    }

    [Fact]
    public void Join_RightToken_GivesCredentials()
    {
        Listen();
        NodeCredentials credentials = _net.Run(() => JoinAsync(_token)).GetAwaiter().GetResult();
        Assert.Equal(("new-node", "c1", NodeRole.Worker), (credentials.NodeId, credentials.Organization, credentials.Role));
        Assert.Equal([CallerRole.None], _service.Callers.Distinct());
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void Join_AllCalls_ShareAConnectionUnlessACallFails(bool fails, int connections)
    {
        Listen();
        _service.FailsOnce = fails;
        var transport = new CountingTransport(_net.ClientHost);
        Task<NodeCredentials> join = _net.Run(() =>
            new NodeEnroller(transport, _net.Issuer, _net.Clock).JoinAsync(
                () => TestNetwork.Address,
                new JoinOptions { Token = _token },
                CancellationToken.None
            )
        );
        _net.Advance(TimeSpan.FromSeconds(2));

        Assert.True(join.IsCompletedSuccessfully);
        Assert.Equal(connections, transport.Connectors);
    }

    [Fact]
    public void Join_TokenOfAnotherCluster_FailsWithoutSendingIt()
    {
        Listen();
        JoinToken other = ClusterCa.Create(_net.Issuer, _net.Clock.GetUtcNow()).CreateToken();
        SwarmException e = Assert.Throws<SwarmException>(() => _net.Run(() => JoinAsync(other)).GetAwaiter().GetResult());
        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
        Assert.Empty(_service.Callers);
    }

    [Fact]
    public void Join_RotatedToken_IsRejectedAtOnce()
    {
        Listen();
        SwarmException e = Assert.Throws<SwarmException>(() => _net.Run(() => JoinAsync(_net.Ca.CreateToken())).GetAwaiter().GetResult());
        Assert.Contains("rejected the join token", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Join_ManagerComesUpLate_IsRetried()
    {
        Task<NodeCredentials> join = _net.Run(() => JoinAsync(_token));
        Assert.False(join.IsCompleted);
        Listen();
        _net.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal("new-node", join.GetAwaiter().GetResult().NodeId);
    }

    /// <summary>A manager that is still joining does not issue certificates yet.</summary>
    [Fact]
    public void Join_ManagerIsStillJoining_IsRetried()
    {
        IAsyncDisposable joining = _net.ServerHost.Listen(
            TestNetwork.Address,
            [CA.BindService(_service)],
            _net.Credentials,
            _net.ServerMailbox
        );
        Task<NodeCredentials> join = _net.Run(() => JoinAsync(_token));
        Assert.False(join.IsCompleted);
        Assert.True(joining.DisposeAsync().AsTask().IsCompletedSuccessfully);
        Listen();
        _net.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal("new-node", join.GetAwaiter().GetResult().NodeId);
    }

    [Fact]
    public void Join_NobodyThere_FailsAfterFiveTries()
    {
        Task<NodeCredentials> join = _net.Run(() => JoinAsync(_token));
        for (int i = 0; i < 4; i++)
        {
            Assert.False(join.IsCompleted);
            _net.Advance(TimeSpan.FromSeconds(2));
        }

        Assert.Contains(
            "nothing is listening there",
            Assert.Throws<SwarmException>(() => join.GetAwaiter().GetResult()).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Renew_OwnCertificate_ProvesWhoAsks()
    {
        Listen();
        var current = new NodeCredentialsSource(_net.Issue("w1", NodeRole.Worker));
        NodeCredentials renewed = _net.Run(() =>
                Enroller().RenewAsync(() => TestNetwork.Address, current, new JoinOptions(), CancellationToken.None)
            )
            .GetAwaiter()
            .GetResult();
        Assert.Equal("w1", renewed.NodeId);
        Assert.NotEqual(current.Current!.Pair.KeyPem, renewed.Pair.KeyPem);
        Assert.Equal([CallerRole.Worker], _service.Callers.Distinct());
    }

    [Fact]
    public void Join_GivenUp_IsCanceled()
    {
        using var cancel = new CancellationTokenSource();
        Task<NodeCredentials> join = _net.Run(() =>
            Enroller().JoinAsync(() => TestNetwork.Address, new JoinOptions { Token = _token }, cancel.Token)
        );
        cancel.Cancel();
        _net.Drain();
        Assert.True(join.IsCanceled);
    }

    private void Listen() =>
        _net.ServerHost.Listen(
            TestNetwork.Address,
            [CA.BindService(_service), NodeCA.BindService(new SmallNodeCa(_service))],
            _net.Credentials,
            _net.ServerMailbox
        );

    private NodeEnroller Enroller() => new(_net.ClientHost, _net.Issuer, _net.Clock);

    private Task<NodeCredentials> JoinAsync(JoinToken token) =>
        Enroller().JoinAsync(() => TestNetwork.Address, new JoinOptions { Token = token }, CancellationToken.None);

    private sealed class CountingTransport(IRpcTransport inner) : IRpcTransport
    {
        public int Connectors { get; private set; }

        public IRpcConnector CreateConnector(RpcTrust trust)
        {
            Connectors++;
            return inner.CreateConnector(trust);
        }
    }

    private sealed class SmallCa(TestNetwork net, JoinToken token) : CA.CABase
    {
        private readonly Dictionary<string, Certificate> _issued = [];

        public List<CallerRole> Callers { get; } = [];

        public bool FailsOnce { get; set; }

        public override Task<GetRootCACertificateResponse> GetRootCACertificate(
            GetRootCACertificateRequest request,
            ServerCallContext context
        ) => Task.FromResult(new GetRootCACertificateResponse { Certificate = net.Ca.CertificatePem });

        public IssueNodeCertificateResponse Issue(IssueNodeCertificateRequest request, ICallerIdentity caller)
        {
            if (FailsOnce)
            {
                FailsOnce = false;
                throw new SwarmException(SwarmErrorCode.Unavailable, "not now");
            }

            Callers.Add(caller.Role);
            string id;
            if (caller.Role != CallerRole.None)
            {
                id = caller.NodeId;
            }
            else if (JoinToken.FixedTimeEquals(token.Text, request.Token))
            {
                id = "new-node";
            }
            else
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, "A valid join token is necessary to join this cluster");
            }

            ByteString certificate = net.Ca.IssueNodeCertificate(
                request.Csr,
                id,
                NodeRole.Worker,
                "c1",
                TimeSpan.FromDays(1),
                net.Clock.GetUtcNow()
            );
            _issued[id] = new Certificate
            {
                Csr = request.Csr,
                Certificate_ = certificate,
                Cn = id,
            };
            return new IssueNodeCertificateResponse { NodeId = id };
        }

        public NodeCertificateStatusResponse Status(string id) =>
            new()
            {
                Status = new IssuanceStatus { State = IssuanceStatus.Types.State.Issued },
                Certificate = _issued[id],
            };
    }

    private sealed class SmallNodeCa(SmallCa ca) : NodeCA.NodeCABase
    {
        public override Task<IssueNodeCertificateResponse> IssueNodeCertificate(
            IssueNodeCertificateRequest request,
            ServerCallContext context
        ) => Task.FromResult(ca.Issue(request, context.GetCaller()));

        public override Task<NodeCertificateStatusResponse> NodeCertificateStatus(
            NodeCertificateStatusRequest request,
            ServerCallContext context
        ) => Task.FromResult(ca.Status(request.NodeId));
    }
}
