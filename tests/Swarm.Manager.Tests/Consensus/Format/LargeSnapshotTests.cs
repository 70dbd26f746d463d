// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests snapshots whose length requires 64 bits. The streams only pretend to hold that much data.</summary>
public sealed class LargeSnapshotTests
{
    private const int ConfigBytes = 16 * 1024 * 1024;
    private const int Configs = 300;

    [Fact]
    public void Write_MoreThan4GiB_LengthIsCorrect()
    {
        // All configs share the same data in memory.
        ByteString data = UnsafeByteOperations.UnsafeWrap(new byte[ConfigBytes]);
        var state = new StoreSnapshot();
        for (int i = 0; i < Configs; i++)
        {
            var spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = $"name{i}" },
                Data = data,
            };
            state.Configs.Add(new Config { Id = $"config{i}", Spec = spec });
        }

        var view = StoreView.FromSnapshot(7, state);
        using var stop = new CancellationTokenSource();
        using var written = new FirstBytes(stop);

        Assert.ThrowsAny<OperationCanceledException>(() => SnapshotWriter.Write(written, new ClusterSnapshot(), view, stop.Token));

        var input = new CodedInputStream(written.ToArray());
        Assert.Equal(WireFormat.MakeTag(Snapshot.MembershipFieldNumber, WireFormat.WireType.LengthDelimited), input.ReadTag());
        Assert.Equal(0, input.ReadLength());
        Assert.Equal(WireFormat.MakeTag(Snapshot.StoreFieldNumber, WireFormat.WireType.LengthDelimited), input.ReadTag());
        Assert.Equal(state.Configs.Sum(static c => 1L + CodedOutputStream.ComputeMessageSize(c)), (long)input.ReadUInt64());
    }

    [Fact]
    public void Read_MoreThan4GiB_AllObjectsAreRead()
    {
        const long Skipped = 5L << 30;
        var node = new Node { Id = "node1" };
        var service = new Service { Id = "service1" };
        byte[] before = Write(output => output.WriteRawTag((byte)Tag(StoreSnapshot.NodesFieldNumber)), node);
        byte[] after = Write(output => output.WriteRawTag((byte)Tag(StoreSnapshot.ServicesFieldNumber)), service);
        byte[] unknown = Write(static output =>
        {
            output.WriteTag(Tag(99));
            output.WriteUInt64(Skipped);
        });
        byte[] head = Write(output =>
        {
            output.WriteTag(Tag(Snapshot.StoreFieldNumber));
            output.WriteUInt64((ulong)(before.Length + unknown.Length + Skipped + after.Length));
        });

        using var content = new LongStream([.. head, .. before, .. unknown], Skipped, after);
        StoreView state = new SnapshotReader(content).ReadState(7);

        Assert.Equal("node1", state.All<Node>().Single().Id);
        Assert.Equal("service1", state.All<Service>().Single().Id);
    }

    private static uint Tag(int field) => WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited);

    private static byte[] Write(Action<CodedOutputStream> head, IMessage? message = null)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            head(output);
            if (message is not null)
            {
                output.WriteMessage(message);
            }
        }

        return bytes.ToArray();
    }

    /// <summary>Keeps the first kilobyte and then cancels the writer.</summary>
    private sealed class FirstBytes(CancellationTokenSource stop) : MemoryStream
    {
        public override void Write(byte[] buffer, int offset, int count)
        {
            base.Write(buffer, offset, (int)Math.Min(count, 1024 - Length));
            if (Length == 1024)
            {
                stop.Cancel();
            }
        }
    }

    /// <summary>A stream with a real prefix and suffix around a long stretch of irrelevant content.</summary>
    private sealed class LongStream(byte[] first, long skipped, byte[] last) : Stream
    {
        private long _position;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => _position;
            set => throw new NotSupportedException();
        }

        public override int Read(byte[] buffer, int offset, int count)
        {
            long inLast = _position - first.Length - skipped;
            int read;
            if (_position < first.Length)
            {
                read = Copy(first, _position);
            }
            else if (inLast < 0)
            {
                read = (int)Math.Min(count, -inLast);
            }
            else
            {
                read = Copy(last, inLast);
            }

            _position += read;
            return read;

            int Copy(byte[] from, long at)
            {
                int length = (int)Math.Min(count, from.Length - at);
                from.AsSpan((int)at, length).CopyTo(buffer.AsSpan(offset));
                return length;
            }
        }

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
