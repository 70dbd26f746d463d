// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Ca;

/// <summary>Tests which of a node's certificates the managers still accept after the node has been offline.</summary>
public sealed class KnownCertificatesTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly CertificateIssuer Issuer = CertificateIssuer.Default;
    private readonly ClusterCa _ca = ClusterCa.Create(Issuer, Now);

    [Theory]
    [InlineData("earlier", 60, false)]
    [InlineData("same second", 60, false)]
    [InlineData("same second", 0, true)]
    [InlineData("later", 60, true)]
    [InlineData("earlier, during a renewal", 60, false)]
    [InlineData("later, during a renewal", 60, true)]
    public void IsNewer_OnlyForACertificateAfterTheStoredOne(string issued, int ageOfNodeInSeconds, bool isNewer)
    {
        Node node = Create(issued.EndsWith("renewal", StringComparison.Ordinal) ? ByteString.Empty : Issue());
        node.Meta = new Meta
        {
            CreatedAt = Timestamp.FromDateTimeOffset(Now.AddSeconds(-ageOfNodeInSeconds)),
            UpdatedAt = Timestamp.FromDateTimeOffset(Now),
        };
        int seconds = issued.Split(',')[0] switch
        {
            "earlier" => -1,
            "later" => 1,
            _ => 0,
        };
        var peer = new PeerIdentity(null, DateTimeOffset.MaxValue, "") { NotBefore = Now.AddSeconds(seconds) - ClusterCa.Backdate };

        Assert.Equal(isNewer, KnownCertificates.IsNewer(Issuer, node, peer, Now.AddMinutes(1)));
    }

    [Fact]
    public void RenewedButNotUsed_BothCertificatesAreKnown()
    {
        ByteString used = Issue();
        ByteString lost = Issue();
        ByteString last = Issue();
        Node node = Renew(Renew(Create(used), used, lost), used, last);

        Assert.True(IsKnown(node, used));
        Assert.False(IsKnown(node, lost));
        Assert.True(IsKnown(node, last));

        Node returned = OpenSession(node, last);
        Assert.False(IsKnown(returned, used));
        Assert.True(IsKnown(returned, last));
    }

    /// <summary>
    /// The node never received its new certificate and opens a session with the old one. It must still be able to reconnect if the root is
    /// rotated while it is offline.
    /// </summary>
    [Fact]
    public void SessionWithTheFormerCertificate_CertificateStaysKnown()
    {
        ByteString used = Issue();
        ByteString last = Issue();

        Node node = OpenSession(Renew(Create(used), used, last), used);

        Assert.True(IsKnown(node, used));
        Assert.True(IsKnown(node, last));
    }

    /// <summary>A node receives a certificate and renews it within the same session, for example after a second root rotation.</summary>
    [Fact]
    public void RenewedTwiceInOneSession_LastUsedCertificateIsKnown()
    {
        ByteString first = Issue();
        ByteString second = Issue();
        ByteString lost = Issue();

        Node node = Renew(Renew(Create(first), first, second), second, lost);

        Assert.False(IsKnown(node, first));
        Assert.True(IsKnown(node, second));
        Assert.True(IsKnown(node, lost));
    }

    /// <summary>SwarmKit managers do not tell the leader which certificate a node is using.</summary>
    [Fact]
    public void SessionWithAnUnknownCertificate_AllPossibleCertificatesAreKnown()
    {
        ByteString used = Issue();
        ByteString last = Issue();
        Node node = KnownCertificates.RecordCurrent(Create(used), digest: "").WithCertificate(With(last));

        node = node.WithDescription(KnownCertificates.Complete(node, KnownCertificates.AddSession(Describe(), digest: "")));

        Assert.True(IsKnown(node, used));
        Assert.True(IsKnown(node, last));
    }

    [Fact]
    public void LabelFromTheNode_IsReplaced()
    {
        ByteString used = Issue();
        ByteString forged = Issue();
        var engine = new EngineDescription { Labels = { [KnownCertificates.Label] = PemCertificates.GetDigest(forged) } };

        foreach (string digest in (string[])[PemCertificates.GetDigest(used), ""])
        {
            NodeDescription sent = KnownCertificates.AddSession(new NodeDescription { Engine = engine }, digest);
            Node node = Create(used);
            node = node.WithDescription(KnownCertificates.Complete(node, sent));

            Assert.False(IsKnown(node, forged));
            Assert.Empty(node.Description.Engine.Labels);
        }
    }

    /// <summary>A demoted node must not be able to use its old certificate to become a manager again.</summary>
    [Theory]
    [InlineData(NodeRole.Worker, false)]
    [InlineData(NodeRole.Manager, true)]
    public void FormerCertificateOfAManager_IsKnownOnlyForManagers(NodeRole role, bool isKnown)
    {
        ByteString manager = _ca.IssueCredentials("n", NodeRole.Manager, "cluster", TimeSpan.FromDays(1), Now).Pair.CertificatePem;
        var engine = new EngineDescription { Labels = { [KnownCertificates.Label] = PemCertificates.GetDigest(manager) } };
        var node = new Node
        {
            Id = "n",
            Role = role,
            Description = new NodeDescription { Engine = engine },
            Certificate = With(Issue()),
        };

        Assert.Equal(isKnown, KnownCertificates.Contains(Issuer, node, manager));
    }

    [Fact]
    public void NodeWithoutAnEngine_GetsNone()
    {
        Node node = Renew(
            new Node
            {
                Id = "n",
                Description = new NodeDescription(),
                Certificate = With(Issue()),
            },
            Issue(),
            Issue()
        );

        Assert.Null(node.Description.Engine);
    }

    [Fact]
    public void RemovedNode_HasNoKnownCertificate() => Assert.False(KnownCertificates.Contains(Issuer, node: null, Issue()));

    private static bool IsKnown(Node node, ByteString certificate) => KnownCertificates.Contains(Issuer, node, certificate);

    private static NodeDescription Describe() => new() { Engine = new EngineDescription() };

    private static Node Create(ByteString certificate) =>
        new()
        {
            Id = "n",
            Description = Describe(),
            Certificate = With(certificate),
        };

    private static Node Renew(Node node, ByteString used, ByteString next) =>
        KnownCertificates.RecordCurrent(node, PemCertificates.GetDigest(used)).WithCertificate(With(next));

    private static Node OpenSession(Node node, ByteString used) =>
        node.WithDescription(KnownCertificates.Complete(node, KnownCertificates.AddSession(Describe(), PemCertificates.GetDigest(used))));

    private static Certificate With(ByteString certificate) => new() { Certificate_ = certificate };

    private ByteString Issue() => _ca.IssueCredentials("n", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now).Pair.CertificatePem;
}
