// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Issuance = Swarm.Api.IssuanceStatus.Types.State;

namespace Swarm.Manager.Tests.Ca;

/// <summary>Tests root CA rotation, including leader failures during a rotation.</summary>
public sealed class RootRotationMachineTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private readonly TestState _state = new();
    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(3));
    private readonly CertificateKeyPair _old;
    private readonly CertificateKeyPair _new;
    private RootRotationMachine _machine;

    public RootRotationMachineTests()
    {
        _old = _issuer.CreateRoot(_state.Now);
        _new = _issuer.CreateRoot(_state.Now);
        _machine = CreateCore();
        Cluster cluster = TestObjects.Cluster();
        _state.Put(
            cluster.WithRootCa(
                new RootCA
                {
                    CaCert = _old.CertificatePem,
                    CaKey = _old.KeyPem,
                    JoinTokens = new JoinTokens { Worker = "worker", Manager = "manager" },
                }
            )
        );
    }

    [Fact]
    public void AllNodesRenew_TheNewRootReplacesTheOldOne()
    {
        AddNodes(3);
        StartRotation();
        Lead();

        Run(Write);
        Assert.All(_state.View.All<Node>(), static n => Assert.Equal(Issuance.Rotate, n.Certificate.Status.State));
        Assert.NotNull(Root.RootRotation);
        Renew("n0", "n1");
        Run(Write);
        Assert.NotNull(Root.RootRotation);
        Renew("n2");
        Run(Write);

        Assert.Null(Root.RootRotation);
        Assert.Equal(
            (_new.CertificatePem, _new.KeyPem, ClusterCa.DigestOf(_new.CertificatePem)),
            (Root.CaCert, Root.CaKey, Root.CaCertHash)
        );
        Assert.True(JoinToken.Parse(Root.JoinTokens.Worker).Matches(_new.CertificatePem));
        Assert.NotEqual(Root.JoinTokens.Worker, Root.JoinTokens.Manager);
    }

    [Fact]
    public void NodeIsOffline_DelaysTheChangeOnlyForAShortTime_AndCanReturn()
    {
        AddNodes(2);
        SetState("n1", NodeStatus.Types.State.Down);
        StartRotation();
        Lead();
        Run(Write);
        Renew("n0");
        Run(Write);
        Assert.NotNull(Root.RootRotation);

        Advance(Patience);
        Run(Write);

        Assert.Null(Root.RootRotation);
        Assert.Equal(Issuance.Rotate, _state.Get<Node>("n1")!.Certificate.Status.State);
        ClusterCa ca = ClusterCaLoader.Open(_issuer, _state.Get<Cluster>("cluster")!, _state.View);
        NodeCredentials issued = ca.IssueCredentials("n1", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), _state.Now);
        _issuer.Verify(issued.Pair.CertificatePem, _old.CertificatePem, _state.Now);

        // The old root is no longer needed once every node trusts the new one.
        Trust("n0");
        Run(Write);
        Assert.True(FormerRoots.Exist(_state.View));
        Trust("n1");
        Run(Write);
        Assert.False(FormerRoots.Exist(_state.View));
    }

    [Fact]
    public void ClientTrustsTheFormerRoot_CrossCertificatesRemainUntilItExpires()
    {
        AddNodes(1);
        var client = new ClientInfo
        {
            Id = "alice",
            Name = "alice",
            RootDigest = ClusterCa.DigestOf(PemCertificates.Normalize(_old.CertificatePem)),
            ExpiresAt = Timestamp.FromDateTimeOffset(_state.Now.AddHours(1)),
        };
        _state.Apply(tx => ClientRecords.Create(tx, client, maxClients: 1));
        StartRotation();
        Lead();
        Run(Write);
        Renew("n0");
        Run(Write);
        Trust("n0");
        Run(Write);
        Assert.Null(Root.RootRotation);
        Assert.True(FormerRoots.Exist(_state.View));

        Advance(TimeSpan.FromHours(1));
        Run(Write);

        Assert.False(FormerRoots.Exist(_state.View));
    }

    [Fact]
    public void NodeIsReady_IsAlwaysWaitedFor()
    {
        AddNodes(1);
        StartRotation();
        Lead();
        Run(Write);

        Advance(Patience * 10);
        Run(Write);

        Assert.NotNull(Root.RootRotation);
    }

    [Fact]
    public void ManagerIsReachableWithoutASession_IsWaitedFor()
    {
        AddNodes(1);
        SetState("n0", NodeStatus.Types.State.Down);
        StartRotation();
        _machine.OnManagers(["n0"], _state.Now);
        Lead();
        Run(Write);
        Advance(Patience);
        Run(Write);
        Assert.NotNull(Root.RootRotation);

        _machine.OnManagers([], _state.Now);
        Run(Write);
        Advance(Patience);
        Run(Write);

        Assert.Null(Root.RootRotation);
    }

    [Fact]
    public void ManyNodes_AreAskedInGroups()
    {
        AddNodes(RootRotationMachine.MaxRequests + 1);
        StartRotation();
        Lead();
        Run(Write);
        Assert.Equal(1, _state.View.All<Node>().Count(static n => n.Certificate.Status.State == Issuance.Issued));

        Assert.Equal(_state.Now + RootRotationMachine.RequestInterval, _machine.NextTimer);
        Advance(RootRotationMachine.RequestInterval);
        Run(Write);

        Assert.All(_state.View.All<Node>(), static n => Assert.Equal(Issuance.Rotate, n.Certificate.Status.State));
    }

    [Fact]
    public void NodeWithANewCertificate_ThatHasNotOpenedASessionYet_IsNotAskedAgain()
    {
        AddNodes(1);
        StartRotation();
        Lead();
        Run(Write);

        SetCertificate("n0", Issuance.Issued);
        Run(Write);

        Assert.Equal(Issuance.Issued, _state.Get<Node>("n0")!.Certificate.Status.State);
    }

    [Fact]
    public void NewRootIsCorrupt_NothingChanges()
    {
        AddNodes(1);
        Cluster cluster = _state.Get<Cluster>("cluster")!;
        _state.Put(cluster.WithRootCa(cluster.RootCa.WithRootRotation(new RootRotation { CaCert = ByteString.CopyFromUtf8("nonsense") })));
        Lead();
        Run(Write);

        Assert.NotEqual("", _machine.Problem);
        Assert.Null(_machine.NextTimer);
        Assert.Equal(Issuance.Issued, _state.Get<Node>("n0")!.Certificate.Status.State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LeaderFailsAtEachWrite_TheNextLeaderFinishes(bool isWritten)
    {
        AddNodes(2);
        SetState("n1", NodeStatus.Types.State.Down);
        StartRotation();
        int failures = 0;
        for (int i = 0; i < 20 && (Root.RootRotation is not null || FormerRoots.Exist(_state.View)); i++)
        {
            // This leader fails on its first write, but some writes are still committed.
            _machine = CreateCore();
            Lead();
            Run(output =>
            {
                failures++;
                if (isWritten)
                {
                    Apply(output);
                }

                return false;
            });

            // The next leader completes one write before it fails, too.
            _machine = CreateCore();
            Lead();
            Advance(Patience);
            Run(output =>
            {
                Write(output);
                return false;
            });
            Renew("n0");
            if (Root.RootRotation is null)
            {
                Trust("n0");
                Trust("n1");
            }
        }

        Assert.InRange(failures, 1, 20);
        Assert.Null(Root.RootRotation);
        Assert.Equal(_new.CertificatePem, Root.CaCert);
        Assert.False(FormerRoots.Exist(_state.View));
    }

    private RootCA Root => _state.Get<Cluster>("cluster")!.RootCa;

    private RootRotationMachine CreateCore() => new(new CaOptions { RootRotationGracePeriod = Patience }, _issuer);

    private void AddNodes(int count)
    {
        for (int i = 0; i < count; i++)
        {
            Node node = TestObjects.Node("n" + i, NodeStatus.Types.State.Ready);
            node.Description = new NodeDescription { TlsInfo = Describe(_old, _old) };
            node.Certificate = new Certificate { Status = new IssuanceStatus { State = Issuance.Issued } };
            _state.Put(node);
        }
    }

    private void StartRotation()
    {
        Cluster cluster = _state.Get<Cluster>("cluster")!;
        _state.Put(
            cluster.WithRootCa(
                cluster.RootCa.WithRootRotation(
                    new RootRotation
                    {
                        CaCert = _new.CertificatePem,
                        CaKey = _new.KeyPem,
                        CrossSignedCaCert = _issuer.CrossSign(_old, _new.CertificatePem),
                    }
                )
            )
        );
    }

    private void Lead()
    {
        _state.TakeChanges();
        _machine.StartLeading(_state.View, _state.Now);
    }

    private void Renew(params string[] nodes)
    {
        foreach (string id in nodes)
        {
            SetCertificate(id, Issuance.Issued);
            Node node = _state.Get<Node>(id)!;
            _state.Put(node.WithDescription(node.Description.WithTlsInfo(Describe(_new, _old))));
        }
    }

    private void Trust(string id)
    {
        Node node = _state.Get<Node>(id)!;
        _state.Put(node.WithDescription(node.Description.WithTlsInfo(Describe(_new, _new))));
    }

    private void SetCertificate(string id, Issuance state)
    {
        Node node = _state.Get<Node>(id)!;
        _state.Put(node.WithCertificate(node.Certificate.WithStatus(new IssuanceStatus { State = state })));
    }

    private void SetState(string id, NodeStatus.Types.State state) =>
        _state.Put(_state.Get<Node>(id)!.WithStatus(new NodeStatus { State = state }));

    private void Advance(TimeSpan time)
    {
        _state.Now += time;
        _machine.OnTimer(_state.Now);
    }

    private NodeTLSInfo Describe(CertificateKeyPair issuer, CertificateKeyPair trusted)
    {
        CertificateAuthorityInfo authority = _issuer.ReadCaCertificate(issuer.CertificatePem);
        return new NodeTLSInfo
        {
            CertIssuerSubject = authority.Subject,
            CertIssuerPublicKey = authority.PublicKey,
            TrustRoot = trusted.CertificatePem,
        };
    }

    // Delivers all changes, then executes outputs until none are left or the callback returns false.
    private void Run(Func<RootRotationOutput, bool> execute)
    {
        _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        while (TakeOutput() is { } output && execute(output))
        {
            _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        }
    }

    private bool Write(RootRotationOutput output)
    {
        Apply(output);
        _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        _machine.OnWritten(isWritten: true, _state.Now);
        return true;
    }

    private void Apply(RootRotationOutput output) =>
        _state.Apply(tx =>
        {
            switch (output)
            {
                case RootRotationOutput.Request request:
                    RootRotationWrites.Request(tx, request.NodeIds);
                    break;
                case RootRotationOutput.Finish finish:
                    RootRotationWrites.Finish(tx, finish, _issuer.CreateTokenSecret(), _issuer.CreateTokenSecret());
                    break;
                default:
                    FormerRoots.Remove(tx);
                    break;
            }
        });

    private RootRotationOutput? TakeOutput() => (RootRotationOutput?)_machine.Outputs.Take().SingleOrDefault();
}
