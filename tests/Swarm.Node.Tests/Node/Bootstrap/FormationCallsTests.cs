// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Attacks the proof that a peer knows the shared secret.</summary>
public sealed class FormationCallsTests
{
    private readonly NodeCredentialsSource _manager = CreateCredentials();
    private readonly NodeCredentialsSource _attacker = CreateCredentials();
    private readonly Mailbox _mailbox = new ThreadPoolMailboxFactory().Create("test");
    private readonly InMemoryHost _host;
    private readonly FormationCalls _calls;

    public FormationCallsTests()
    {
        _host = TestIssuer.CreateNetwork().AddHost("host", _mailbox);
        _calls = new FormationCalls(PeersTests.Secret, _host, TestIssuer.Instance, TimeProvider.System);
    }

    [Theory]
    [InlineData("relays with its own root", "different secret", 1)]
    [InlineData("relays with the real root", "trust", 0)]
    [InlineData("returns the proof of the caller", "different secret", 1)]
    public async Task ManInTheMiddle_IsRejected_AndReceivesNoToken(string attack, string problem, int proofs)
    {
        await using IAsyncDisposable real = _host.Listen(
            "real:1",
            [_calls.Serve(_manager, static () => new() { JoinToken = "token" })],
            _manager,
            _mailbox
        );
        await using IRpcConnection onward = _host
            .CreateConnector(RpcTrust.Unverified)
            .Connect("real:1", SwarmRoleNames.CertificateAuthority);
        var middle = new Middle(
            (attack == "relays with the real root" ? _manager : _attacker).Current!.RootPem,
            attack.StartsWith("relays", StringComparison.Ordinal) ? new Formation.FormationClient(onward.Invoker) : null
        );
        await using IAsyncDisposable listener = _host.Listen("middle:1", [Formation.BindService(middle)], _attacker, _mailbox);

        IReadOnlyList<PeerReply> replies = await _calls.QueryPeersAsync(["real:1", "middle:1"], TestContext.Current.CancellationToken);

        Assert.Equal("token", replies[0].State?.JoinToken);
        Assert.Null(replies[1].State);
        Assert.Contains(problem, replies[1].Problem, StringComparison.Ordinal);
        Assert.Equal((proofs, null), (middle.Proofs, middle.Received));
    }

    [Fact]
    public async Task Proof_RecordedFromAnotherCall_IsRejected()
    {
        await using IAsyncDisposable real = _host.Listen(
            "real:1",
            [_calls.Serve(_manager, static () => new() { JoinToken = "token" })],
            _manager,
            _mailbox
        );
        await using IRpcConnection onward = _host
            .CreateConnector(RpcTrust.Unverified)
            .Connect("real:1", SwarmRoleNames.CertificateAuthority);

        // This server has the manager's key, so the recorded proof is for the correct root.
        var recorder = new Middle(_manager.Current!.RootPem, new Formation.FormationClient(onward.Invoker));
        await using IAsyncDisposable listener = _host.Listen("recorder:1", [Formation.BindService(recorder)], _manager, _mailbox);

        await _calls.QueryPeersAsync(["recorder:1"], TestContext.Current.CancellationToken);

        Assert.Equal((1, null), (recorder.Proofs, recorder.Received));
    }

    private static NodeCredentialsSource CreateCredentials() =>
        new(
            ClusterCa
                .Create(TestIssuer.Instance, DateTimeOffset.UtcNow)
                .IssueCredentials("node", NodeRole.Manager, "cluster", TimeSpan.FromDays(1), DateTimeOffset.UtcNow)
        );

    private sealed class Middle(ByteString root, Formation.FormationClient? real) : Formation.FormationBase
    {
        public int Proofs { get; private set; }

        public PeerStateResponse? Received { get; private set; }

        public override Task<PeerRootResponse> GetRoot(PeerRootRequest request, ServerCallContext context) =>
            Task.FromResult(new PeerRootResponse { Root = root });

        public override async Task<PeerStateResponse> GetState(PeerStateRequest request, ServerCallContext context)
        {
            Proofs++;
            return real is null
                ? new PeerStateResponse
                {
                    Proof = request.Proof,
                    Time = Timestamp.FromDateTime(DateTime.UtcNow),
                    JoinToken = "false",
                }
                : Received = await real.GetStateAsync(request);
        }
    }
}
