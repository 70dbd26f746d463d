// SPDX-License-Identifier: Apache-2.0
using System.IO.Compression;
using System.Text.Json;

namespace Swarm.Raft.Tests.Node;

/// <summary>Runs ordinary stream code against the real snapshot file format, behind a prefix like the one that a group writes.</summary>
public sealed class SnapshotStreamTests
{
    private static readonly byte[] Data = [.. Enumerable.Range(0, 300_000).Select(static i => (byte)(i % 127))];

    [Fact]
    public void DisposingWritersAndReaders_Works() =>
        RoundTrip(
            static output =>
            {
                using var writer = new BinaryWriter(output);
                writer.Write(Data);
                writer.Flush();
                Assert.Equal(Data.Length, output.Position);
            },
            static input =>
            {
                using var reader = new BinaryReader(input);
                Assert.Equal(0, reader.PeekChar());
                Assert.Equal(Data, reader.ReadBytes(Data.Length));
                Assert.Equal(-1, reader.PeekChar());
            }
        );

    [Fact]
    public void LengthSeekAndSingleRead_BehaveLikeAFile() =>
        RoundTrip(
            static output => output.Write(Data),
            static input =>
            {
                byte[] all = new byte[input.Length];
                Assert.Equal(Data.Length, input.Read(all));
                Assert.Equal(Data, all);
                input.Position = 70_000;
                Assert.Equal(Data[70_000], input.ReadByte());
                input.Seek(-1, SeekOrigin.End);
                Assert.Equal(Data[^1], input.ReadByte());
            }
        );

    [Fact]
    public void CompressedJson_ThroughBuffers_Works() =>
        RoundTrip(
            static output =>
            {
                using var zip = new GZipStream(new BufferedStream(output), CompressionLevel.Fastest);
                JsonSerializer.Serialize(zip, Data);
            },
            static input =>
            {
                using var zip = new GZipStream(new BufferedStream(input), CompressionMode.Decompress);
                Assert.Equal(Data, JsonSerializer.Deserialize<byte[]>(zip));
            }
        );

    [Fact]
    public void AsyncCalls_CompleteInline_AndContentMayStayUnread() =>
        RoundTrip(
            static output => Assert.True(output.WriteAsync(Data).AsTask().IsCompletedSuccessfully && output.FlushAsync().IsCompleted),
            static input => Assert.True(input.ReadExactlyAsync(new byte[10]).AsTask().IsCompletedSuccessfully)
        );

    [Fact]
    public void BufferedSnapshot_CanPatchItsHeader() =>
        RoundTrip(
            static output =>
            {
                output.Write(Data);
                output.Position = 0;
                output.WriteByte(42);
            },
            static input => Assert.Equal((42, 300_000L), (input.ReadByte(), input.Length)),
            captures: false
        );

    [Fact]
    public void CapturedSnapshot_StreamsThreeGiB_WithoutACopy()
    {
        IRaftStateMachine machine = new Machine(
            static output =>
            {
                while (output.Position < 3L << 30)
                {
                    output.Write(Data);
                }
            },
            static _ => { },
            captures: true
        );
        using var sink = new CountingStream(Stream.Null, CancellationToken.None);
        long before = GC.GetAllocatedBytesForCurrentThread();

        machine.Snapshot(source => source.WriteTo(sink, CancellationToken.None));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2_000_000);
        Assert.True(sink.Length >= 3L << 30);
        Assert.Throws<OperationCanceledException>(() => machine.Snapshot(source => source.WriteTo(sink, new CancellationToken(true))));
    }

    private static void RoundTrip(Action<Stream> write, Action<Stream> read)
    {
        RoundTrip(write, read, captures: false);
        RoundTrip(write, read, captures: true);
    }

    private static void RoundTrip(Action<Stream> write, Action<Stream> read, bool captures)
    {
        IRaftStateMachine machine = new Machine(write, read, captures);
        IRaftStorage storage = new SimulatedDiskStorage(1, 1, new RaftInitialState()).Open(out RaftInitialState _);
        var snapshot = new SnapshotMetadata(1, 1, ConfState.Empty);
        using IRaftSnapshotWriter writer = storage.CreateSnapshot(snapshot);
        writer.Content.WriteByte(200);
        machine.Snapshot(source => source.WriteTo(writer.Content, CancellationToken.None));
        writer.Commit();

        using Stream content = storage.OpenSnapshot(snapshot)!;
        Assert.Equal(200, content.ReadByte());
        machine.Restore(snapshot, content);
    }

    private sealed class Machine(Action<Stream> write, Action<Stream> read, bool captures) : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => [];

        protected override void WriteSnapshot(Stream output) => write(output);

        protected override void ReadSnapshot(Stream input) => read(input);

        protected override Action<Stream>? CaptureSnapshot() => captures ? write : null;
    }
}
