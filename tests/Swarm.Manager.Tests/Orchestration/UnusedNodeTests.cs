// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Nodes that joined but never opened a session do not stay in the cluster.</summary>
public sealed class UnusedNodeTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void NeverSeen_IsRemovedAfterTenMinutes()
    {
        Join("n1");
        Advance(TimeSpan.FromMinutes(9.9));
        Assert.NotNull(_world.View.Get<Node>("n1"));

        Advance(TimeSpan.FromMinutes(0.2));

        Assert.Null(_world.View.Get<Node>("n1"));
        Assert.True(_world.Writer.Counters.IsIdle);
    }

    [Fact]
    public void NeverSeen_CertificateIsBlocked()
    {
        Join("n1");
        Advance(TimeSpan.FromMinutes(11));

        (string id, BlacklistedCertificate blocked) = Assert.Single(GetCluster().BlacklistedCertificates);
        Assert.Equal("n1", id);
        Assert.True(blocked.Expiry.ToDateTimeOffset() > _world.Time.GetUtcNow().AddDays(89));
    }

    [Fact]
    public void NeverSeen_Manager_IsDemotedFirst()
    {
        Join("n1", NodeRole.Manager);
        Advance(TimeSpan.FromMinutes(11));
        Assert.Equal(NodeRole.Worker, _world.View.Get<Node>("n1")!.Spec.DesiredRole);
        Assert.Empty(GetCluster().BlacklistedCertificates);

        _world.ChangeNode("n1", static n => n.WithRole(NodeRole.Worker));

        Assert.Null(_world.View.Get<Node>("n1"));
        Assert.Single(GetCluster().BlacklistedCertificates);
    }

    [Fact]
    public void BlacklistIsFull_NodeStays()
    {
        var full = Enumerable
            .Range(0, UnusedNodeRemoval.MaxBlacklist)
            .ToDictionary(static i => $"gone-{i}", static _ => new BlacklistedCertificate());
        _world.Do(tx => tx.Update(tx.Get<Cluster>(World.Cluster)!.WithBlacklistedCertificates(full)));
        Join("n1");

        Advance(TimeSpan.FromMinutes(11));

        Assert.NotNull(_world.View.Get<Node>("n1"));
    }

    [Fact]
    public void SeenOnce_Stays_AndSoDoesANodeThatDidNotJoinWithAToken()
    {
        Join("n1");
        Join("n2");
        _world.Do(tx =>
            tx.Create(
                new Node
                {
                    Id = "first",
                    Spec = new NodeSpec { Annotations = new Annotations() },
                }
            )
        );
        _world.ChangeNode("n2", static n => n.WithDescription(new NodeDescription { Hostname = "two" }));
        _world.StartNewTerm();

        Advance(TimeSpan.FromHours(1));

        Assert.Equal(["first", "n2"], _world.View.All<Node>().Select(static n => n.Id));
    }

    [Theory]
    [InlineData("workspace")]
    [InlineData("volume")]
    [InlineData("snapshot")]
    public void StoppedPeer_StaysWhileItHasALastCopy(string kind)
    {
        var workspace = new SandboxInfo
        {
            Id = "alice",
            NodeId = "n1",
            CanSuspend = true,
            Generation = 1,
        };
        (string resourceKind, IMessage data) = kind switch
        {
            "workspace" => (SandboxRecords.Kind, new SandboxRecord { Info = workspace }),
            "volume" => (
                DataLocationRecords.Kind,
                new DataLocation
                {
                    Service = "db",
                    Volume = "rows",
                    NodeId = "n1",
                }
            ),
            _ => (
                SnapshotRecords.Kind,
                (IMessage)
                    new SnapshotRecord
                    {
                        Info = new SnapshotInfo { Id = "s1", NodeIds = { "n1" } },
                    }
            ),
        };
        var peer = new NodeDescription { Engine = new EngineDescription { Labels = { ["swarm.ext.v1.peer"] = "persistent" } } };
        var stopped = new NodeStatus
        {
            State = NodeStatus.Types.State.Down,
            Message = StatusText.Create("down", StatusReason.NodeStopping),
        };
        Join("n1");
        _world.ChangeNode("n1", n => n.WithDescription(peer).WithStatus(stopped));
        _world.Do(tx => ManagedKinds.Write(tx, resourceKind, "", "data", data, "data"));

        Advance(TimeSpan.FromDays(2));
        Assert.NotNull(_world.View.Get<Node>("n1"));
        _world.Do(tx => tx.Remove<Resource>("data"));
        Advance(TimeSpan.FromDays(2));

        Assert.Null(_world.View.Get<Node>("n1"));
    }

    private Cluster GetCluster() => _world.View.Get<Cluster>(World.Cluster)!;

    private void Join(string id, NodeRole role = NodeRole.Worker) =>
        _world.Do(tx =>
            tx.Create(
                new Node
                {
                    Id = id,
                    Role = role,
                    Spec = new NodeSpec
                    {
                        Annotations = new Annotations(),
                        DesiredRole = role,
                        Membership = NodeSpec.Types.Membership.Accepted,
                    },
                    Certificate = new Certificate { Cn = id, Csr = ByteString.CopyFromUtf8("request") },
                }
            )
        );

    private void Advance(TimeSpan time)
    {
        _world.Time.Advance(time);
        _world.Mailbox.Pump();
    }
}
