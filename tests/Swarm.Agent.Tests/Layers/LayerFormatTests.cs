// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Layers;
using Swarm.Agent.Requests;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Agent.Tests;

/// <summary>Tests the stored form of layers, on a real disk.</summary>
public sealed class LayerFormatTests : IDisposable
{
    private const int Capacity = LayerCipher.ChunkBytes - LayerCipher.TagBytes;
    private static readonly ByteString Key = DataNode.NewLayer("a").Key;

    private readonly string _root = Directory.CreateTempSubdirectory("swarm-layers-").FullName;
    private readonly FileLayerDisk _disk;

    public LayerFormatTests() => _disk = new FileLayerDisk(LayerDirectory, new DiskReserve(0, 0));

    private string LayerDirectory => Path.Combine(_root, "tasks.db.layers");

    private string LayerPath => Path.Combine(LayerDirectory, "a.layer");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(0)]
    [InlineData(Capacity - 1)]
    [InlineData(Capacity)]
    [InlineData(Capacity + 1)]
    public void Write_AroundAChunkBoundary_ReadsBack(int length)
    {
        Layer layer = Write(length);

        Assert.Equal(DataNode.RandomBytes(length), Read());
        Assert.Equal(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(LayerPath)), layer.Hash.ToByteArray());
    }

    [Fact]
    public void Write_SameKeyAndDataTwice_StoresOtherBytes()
    {
        Write(100);
        byte[] first = File.ReadAllBytes(LayerPath);

        Write(100);

        Assert.NotEqual(
            first[LayerCipher.HeaderBytes..^LayerCipher.TagBytes],
            File.ReadAllBytes(LayerPath)[LayerCipher.HeaderBytes..^LayerCipher.TagBytes]
        );
    }

    [Theory]
    [InlineData(new[] { 0, 1 })]
    [InlineData(new[] { 1, 0, 2 })]
    [InlineData(new[] { 0, 2 })]
    [InlineData(new[] { 0, 1, 2, 2 })]
    public void Read_ChunksAreMissingOrOutOfPlace_Fails(int[] order)
    {
        Write((2 * Capacity) + 5);
        byte[] file = File.ReadAllBytes(LayerPath);
        byte[][] chunks = [.. file[LayerCipher.HeaderBytes..].Chunk(LayerCipher.ChunkBytes)];

        File.WriteAllBytes(LayerPath, [.. file[..LayerCipher.HeaderBytes], .. order.SelectMany(number => chunks[number])]);

        Assert.Throws<InvalidDataException>(Read);
    }

    [Fact]
    public void Write_DiskIsAtItsReserve_LeavesNothing()
    {
        var disk = new FileLayerDisk(LayerDirectory, new DiskReserve(long.MaxValue, 100));

        using (var writer = new LayerWriter(disk, "a.layer", Key))
        {
            Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(writer.Commit).Code);
        }

        Assert.Empty(disk.List());
    }

    [Fact]
    public async Task Layer_IsPrivateUntilTheStoreIsCleared()
    {
        Write(10);
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(LayerPath));
        }

        await using var store = TaskStateStore.InFile(Path.Combine(_root, "tasks.db"));
        await store.ClearAsync(TestContext.Current.CancellationToken);

        Assert.Empty(_disk.List());
    }

    [Fact]
    public async Task Content_ThroughAnotherThread_ReadsBack()
    {
        const int Blocks = 40;
        CancellationToken token = TestContext.Current.CancellationToken;
        var call = new DataCall(null!, new LayerStore(_disk), new ThreadPoolMailboxFactory().Create("layers"));
        byte[] random = DataNode.RandomBytes(3_000_000);
        byte[] block = new byte[100_003];
        ContentSink sink = await call.WriteAsync(DataNode.NewLayer("a"), maxBytes: 0);
        for (int i = 0; i < Blocks; i++)
        {
            await sink.WriteAsync(GetBlock(i), token);
        }

        Layer layer = DataNode.WithKey((await sink.CommitAsync())!);
        await call.VerifyAsync(layer);
        ContentSource source = await call.ReadAsync(layer);

        for (int i = 0; i < Blocks; i++)
        {
            await source.ReadExactlyAsync(block, token);
            Assert.True(GetBlock(i).Span.SequenceEqual(block));
        }

        Assert.Equal(0, await source.ReadAsync(block, token));
        await call.CloseAsync();

        ReadOnlyMemory<byte> GetBlock(int number) => random.AsMemory(number % 29 * block.Length, block.Length);
    }

    private Layer Write(int length)
    {
        using var writer = new LayerWriter(_disk, "a.layer", Key);
        writer.Write(DataNode.RandomBytes(length));
        return writer.Commit();
    }

    private byte[] Read()
    {
        using var reader = new LayerReader(_disk, "a.layer", Key, 0, static () => new InvalidDataException());
        List<byte> data = [];
        while (!reader.IsAtEnd)
        {
            data.AddRange(reader.ReadCompressed().Span);
        }

        return [.. data];
    }
}
