// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Networking.Ipsec;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;

namespace Swarm.Agent.Networking.Tests.Mapping;

public sealed class NetworkContentTests
{
    [Fact]
    public void NewStream_ReplacesTheContent_OnlyWhenItIsComplete()
    {
        NetworkContent content = Content(BackNetwork(), Web(1, 1), Web(2, 2));
        NetworkChanges first = Message(1, BackNetwork());
        first.IsComplete = false;

        Assert.False(content.Update(first));
        Assert.Equal(["task1", "task2"], content.Tasks.Select(static t => t.Id));
        Assert.True(content.Update(Message(2, Web(3, 2))));
        Assert.Equal(["task3"], content.Tasks.Select(static t => t.Id));
        Assert.True(content.IsKnown);
    }

    [Fact]
    public void SavedContent_IsTheSameAfterLoading()
    {
        NetworkContent content = Content(BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), Web(1, 1), WebService());
        NetworkChanges saved = NetworkChanges.Parser.ParseFrom(content.ToMessage().ToByteArray());
        var loaded = new NetworkContent();

        Assert.False(loaded.IsKnown);
        Assert.True(loaded.Update(saved));
        Assert.Equal(content.ToMessage(), loaded.ToMessage());
    }

    [Fact]
    public void UnknownItems_HaveNoEffect()
    {
        NetworkContent content = Content(new NetworkChange(), new NetworkChange { Network = new NodeNetwork() }, Web(1, 1));

        Assert.Single(content.Tasks);
        Assert.Empty(content.Networks);
    }

    [Fact]
    public void Keys_AreInTheOrderOfDockerEngines()
    {
        EncryptionKey[] keys =
        [
            Key("networking:ipsec", 3),
            Key("networking:gossip", 1),
            Key("networking:ipsec", 1),
            Key("networking:ipsec", 2),
            Key("other", 4),
        ];

        // The second oldest key encrypts.
        Assert.Equal([2u, 1u, 3u], NetworkKeys.Select(keys).Select(static (VxlanKey k) => k.Tag));
        Assert.Equal([3u], NetworkKeys.Select(keys[..1]).Select(static (VxlanKey k) => k.Tag));
    }

    private static EncryptionKey Key(string subsystem, ulong time) =>
        new()
        {
            Subsystem = subsystem,
            Key = ByteString.CopyFrom(new byte[16]),
            LamportTime = time,
        };
}
