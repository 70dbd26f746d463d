// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Forwarding;

public sealed class ForwardedIdentityTests
{
    private static Metadata Forged =>
        new()
        {
            { "forwarded_cert", "true" },
            { "forwarded_cert_cn", "boss" },
            { "forwarded_cert_org", "c1" },
            { "forwarded_cert_ou", "swarm-manager" },
            { "remote_addr", "9.9.9.9:9" },
        };

    [Theory]
    [InlineData(0, "node0")]
    [InlineData(1, "")]
    public void Worker_IsSeenAsItself_ThroughAnyManager(int to, string by)
    {
        ForwardingWorld world = Led();
        Assert.Equal("1:x", world.Say(world.Client(to), "x"));
        ICallerIdentity seen = Seen(world);
        Assert.Equal(
            (CallerRole.Worker, "worker", "c1", by, false),
            (seen.Role, seen.NodeId, seen.Organization, seen.ForwardedBy, seen.IsLocal)
        );
        Assert.Equal("client0", seen.RemoteAddress);
    }

    [Fact]
    public void Manager_IsSeenAsItself_NotAsTheOneThatForwards()
    {
        ForwardingWorld world = Led();
        world.Say(world.Client(0, world.Member("node2", NodeRole.Manager)), "x");
        Assert.Equal((CallerRole.Manager, "node2", "node0"), (Seen(world).Role, Seen(world).NodeId, Seen(world).ForwardedBy));
    }

    [Theory]
    [InlineData(false, CallerRole.Client)]
    [InlineData(true, CallerRole.ReadOnlyClient)]
    public void Client_KeepsItsRole(bool isReadOnly, CallerRole role)
    {
        ForwardingWorld world = Led();
        world.Say(world.Client(0, world.Program("alice", isReadOnly)), "x");
        Assert.Equal((role, "alice", "node0"), (Seen(world).Role, Seen(world).NodeId, Seen(world).ForwardedBy));
    }

    [Fact]
    public void Joiner_IsSeenAsNobody()
    {
        ForwardingWorld world = Led();
        world.Say(world.Client(0, world.Joiner()), "x");
        Assert.Equal((CallerRole.None, "", "node0"), (Seen(world).Role, Seen(world).NodeId, Seen(world).ForwardedBy));
        Assert.Equal("true", world.Managers[1].Service.Headers.GetValue("forwarded_cert"));
    }

    [Fact]
    public void LocalSocket_IsTheManagerItself_OnlyRedirectIsSaid()
    {
        ForwardingWorld world = Led();
        world.Say(world.Managers[0].Local, "x");
        Assert.Equal(
            (CallerRole.Manager, "node0", "", false),
            (Seen(world).Role, Seen(world).NodeId, Seen(world).ForwardedBy, Seen(world).IsLocal)
        );
        Assert.Equal("@", world.Managers[1].Service.Headers.GetValue("redirect"));
        Assert.Null(world.Managers[1].Service.Headers.GetValue("forwarded_cert"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Forged_ByAWorkerOrAJoiner_IsNotBelieved_AtFollowerNorLeader(int to)
    {
        ForwardingWorld world = Led();
        world.Say(world.Client(to), "x", new CallOptions(Forged));
        Assert.Equal((CallerRole.Worker, "worker"), (Seen(world).Role, Seen(world).NodeId));
        world.Say(world.Client(to, world.Joiner()), "x", new CallOptions(Forged));
        Assert.Equal((CallerRole.None, ""), (Seen(world).Role, Seen(world).NodeId));
        Assert.NotEqual("9.9.9.9:9", Seen(world).RemoteAddress);
    }

    [Fact]
    public void Forged_OnTheLocalSocket_IsNotHandedOn()
    {
        ForwardingWorld world = Led();
        world.Say(world.Managers[0].Local, "x", new CallOptions(Forged));
        Assert.Equal("node0", Seen(world).NodeId);
    }

    [Fact]
    public void Streams_AreSeenAsTheOriginsToo()
    {
        ForwardingWorld world = Led();
        CallInvoker client = world.Client(0);
        using AsyncServerStreamingCall<string> tell = client.AsyncServerStreamingCall(TalkService.Tell, null, default, "2");
        Assert.True(world.Get(() => tell.ResponseStream.MoveNext(default)));
        Assert.Equal(("worker", "node0"), (Seen(world).NodeId, Seen(world).ForwardedBy));
    }

    private static ForwardingWorld Led()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        return world;
    }

    private static ICallerIdentity Seen(ForwardingWorld world) => world.Managers[1].Service.Caller!;

    [Theory]
    [InlineData("worker", StatusCode.PermissionDenied)]
    [InlineData("node1", StatusCode.Unavailable)]
    public void LeaderRejectsARemovedNode_OnlyThisNodeLearnsThatItWasRemoved(string removed, StatusCode expected)
    {
        var world = new ForwardingWorld();
        world.Lead(0);
        world.Managers[0].Allowed = AllowedCallers.Worker | AllowedCallers.Manager;
        world.Managers[0].RemovedNodes.Add(removed);

        Assert.Equal(expected, world.Rejected(world.Client(to: 1), "hello").StatusCode);
    }
}
