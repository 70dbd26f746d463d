// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class BootstrapTests
{
    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(1));
    private readonly SeededIdGenerator _ids = new(new SeededRandom(2));

    [Fact]
    public void WriteTo_Twice_WritesOnceAndKeepsWhatPeopleChanged()
    {
        var state = new TestState();
        ClusterBootstrap bootstrap = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);
        state.Apply(bootstrap.WriteTo);
        Cluster changed = state.Put(state.Get<Cluster>(bootstrap.ClusterId)!.WithSubnetSize(20));
        state.TakeChanges();

        state.Apply(bootstrap.WriteTo);

        Assert.Empty(state.TakeChanges());
        Assert.Same(changed, state.Get<Cluster>(bootstrap.ClusterId));
    }

    [Fact]
    public void WriteTo_WithAnUnlockKey_LocksTheCluster()
    {
        var state = new TestState();
        ClusterBootstrap made = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);
        var key = UnlockKey.Create(_issuer);
        var bootstrap = new ClusterBootstrap(made.ClusterId, made.Ca, made.WorkerToken, made.ManagerToken, made.Node) { UnlockKey = key };
        state.Apply(made.WriteTo);
        Assert.Null(ClusterKeys.Find(state.Get<Cluster>(made.ClusterId)!));

        state = new TestState();
        state.Apply(bootstrap.WriteTo);

        Assert.Equal(key, ClusterKeys.Find(state.Get<Cluster>(made.ClusterId)!));
    }

    [Fact]
    public void WriteTo_NewCluster_HasItsKeysAndSettingsForNetworks()
    {
        var state = new TestState();
        ClusterBootstrap made = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);
        var bootstrap = new ClusterBootstrap(made.ClusterId, made.Ca, made.WorkerToken, made.ManagerToken, made.Node)
        {
            AddressPools = ["10.20.0.0/16", "10.30.0.0/16"],
            SubnetSize = 26,
            DataPathPort = 7789,
        };

        state.Apply(bootstrap.WriteTo);

        Cluster cluster = state.Get<Cluster>(made.ClusterId)!;
        Assert.Equal(["10.20.0.0/16", "10.30.0.0/16"], cluster.DefaultAddressPool);
        Assert.Equal((26u, 7789u), (cluster.SubnetSize, cluster.VXLANUDPPort));
        Assert.Equal(7789u, state.Get<Node>(made.Node.NodeId)!.VXLANUDPPort);
        Assert.True(NetworkKeyRing.IsComplete(cluster));
    }

    [Fact]
    public void Validate_OverlappingPoolsOrBadPort_IsRejected()
    {
        ClusterBootstrap made = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);
        made.Validate();
        ClusterBootstrap pools = new(made.ClusterId, made.Ca, made.WorkerToken, made.ManagerToken, made.Node)
        {
            AddressPools = ["10.0.0.0/8", "10.30.0.0/16"],
        };
        ClusterBootstrap port = new(made.ClusterId, made.Ca, made.WorkerToken, made.ManagerToken, made.Node) { DataPathPort = 80 };

        Assert.Contains("overlap", Assert.Throws<SwarmException>(pools.Validate).Message, StringComparison.Ordinal);
        Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(port.Validate).Code);
    }

    [Fact]
    public void New_TokensOfAnotherCa_AreRejected()
    {
        ClusterBootstrap one = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);
        ClusterBootstrap two = ClusterBootstrap.Create(_issuer, _ids, TimeProvider.System);

        Assert.Throws<ArgumentException>(() => new ClusterBootstrap(one.ClusterId, one.Ca, two.WorkerToken, one.ManagerToken, one.Node));
        Assert.Throws<ArgumentException>(() => new ClusterBootstrap(one.ClusterId, one.Ca, one.WorkerToken, one.ManagerToken, two.Node));
    }

    [Fact]
    public void Options_Defaults_AreValidButForTheAddress()
    {
        var options = new SwarmManagerOptions();
        Assert.Throws<ArgumentException>(options.Validate);

        options.AdvertiseAddress = "10.0.0.1:4242";
        options.Validate();
        options.Dispatcher.HeartbeatGraceMultiplier = 1;

        Assert.Contains(
            "HeartbeatGraceMultiplier must be at least 2, but it is 1",
            Assert.Throws<ArgumentException>(options.Validate).Message,
            StringComparison.Ordinal
        );
    }
}
