// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Snapshots are encoded as a single protobuf message, but are written and read one object at a time.</summary>
public sealed class SnapshotFormatTests
{
    private static readonly ClusterSnapshot Membership = new()
    {
        Members =
        {
            new RaftMember
            {
                RaftId = 0xabc,
                NodeId = "node1",
                Addr = "host1:4242",
            },
        },
        Removed = { 1, ulong.MaxValue },
    };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void WriteAndRead_ObjectsOfAllKinds_SameBytesAsTheMessage(ulong seed)
    {
        StoreView state = State(seed);
        byte[] message = new Snapshot { Membership = Membership, Store = state.ToSnapshot() }.ToByteArray();
        byte[] written = Write(state);

        Assert.Equal(message, written);
        using var content = new SmallReads(written, new SeededRandom(seed));
        var reader = new SnapshotReader(content);
        Assert.Equal(message, Write(reader.ReadState(9)));
        Assert.Equal(Membership, reader.Membership);
        Assert.Equal(Membership, new SnapshotReader(new MemoryStream(written)).ReadMembership());
    }

    [Fact]
    public void Read_MessageInSeveralParts_IsMerged()
    {
        var a = new StoreSnapshot { Nodes = { new Node { Id = "a" } } };
        var b = new StoreSnapshot { Nodes = { new Node { Id = "b" } } };
        byte[] first = new Snapshot { Store = a }.ToByteArray();
        byte[] second = new Snapshot { Store = b, Membership = Membership }.ToByteArray();
        var reader = new SnapshotReader(new MemoryStream([.. first, .. second]));

        Assert.Equal("a b", string.Join(' ', reader.ReadState(9).All<Node>().Select(static n => n.Id)));
        Assert.Equal(Membership, reader.Membership);
        Assert.Empty(new SnapshotReader(new MemoryStream()).ReadObjects());
    }

    [Fact]
    public void Read_Incomplete_IsRejectedAtEveryByte()
    {
        var state = StoreView.FromObjects(9, [new Node { Id = "node1" }, new Service { Id = "service1" }]);
        byte[] written = Write(state);
        int membership = new Snapshot { Membership = Membership }.CalculateSize();
        for (int length = 1; length < written.Length; length++)
        {
            // The message is still valid without its last field.
            if (length != membership)
            {
                InvalidDataException e = Assert.Throws<InvalidDataException>(() => Read(written, length));
                Assert.StartsWith("the snapshot cannot be read at byte", e.Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void Read_ObjectLongerThanItsMessage_IsRejected()
    {
        // The snapshot is 11 bytes long, but its first object claims to be 2^62 bytes.
        byte[] bytes = [0x1a, 0x0b, 0x0a, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x40, 0x00];
        Assert.Throws<InvalidDataException>(() => Read(bytes, bytes.Length));
    }

    [Fact]
    public void Write_ObjectModifiedMeanwhile_Fails()
    {
        var node = new Node { Id = "node1", Spec = new NodeSpec() };
        var state = StoreView.FromObjects(9, [node]);
        using var content = new Callback(() => node.Spec.DesiredRole = NodeRole.Manager);

        Assert.Throws<InvalidOperationException>(() => SnapshotWriter.Write(content, Membership, state));
    }

    private static StoreView State(ulong seed) =>
        StoreView.FromObjects(
            9,
            [
                new Node
                {
                    Id = "node1",
                    Description = new NodeDescription { Hostname = new string('h', 70_000) },
                },
                RandomStore.Cluster("cluster1"),
                new ClusterTask
                {
                    Id = "task1",
                    Status = new ClusterTaskStatus { State = TaskState.Running },
                },
                .. RandomStore.Objects(seed).Reverse(),
            ]
        );

    private static StoreView Read(byte[] content, int length) => new SnapshotReader(new MemoryStream(content, 0, length)).ReadState(9);

    private static byte[] Write(StoreView state)
    {
        using var content = new MemoryStream();
        SnapshotWriter.Write(content, Membership, state);
        return content.ToArray();
    }

    /// <summary>Returns only a few bytes per read.</summary>
    private sealed class SmallReads(byte[] content, SeededRandom random) : MemoryStream(content)
    {
        public override int Read(byte[] buffer, int offset, int count) =>
            base.Read(buffer, offset, Math.Min(count, 1 + (int)(random.NextUInt64() % 300)));
    }

    /// <summary>Invokes a callback on every write.</summary>
    private sealed class Callback(Action onWrite) : MemoryStream
    {
        public override void Write(byte[] buffer, int offset, int count)
        {
            onWrite();
            base.Write(buffer, offset, count);
        }
    }
}
