// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.IO.Compression;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Agent.Tests.DataNode;

namespace Swarm.Agent.Tests;

/// <summary>Tests snapshots of volumes, and copying, importing and collecting layers.</summary>
public sealed class LayerRequestTests
{
    private const int Bytes = 600_000;

    private readonly DataNode _node = new();
    private readonly FileSet _volume;

    public LayerRequestTests() => _volume = _node.CreateVolume("db", Bytes);

    [Fact]
    public void Write_Interrupted_ResumesAfterARestartAndRestores()
    {
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;
        byte[] stored = _node.Read(layer);
        var target = new DataNode();

        target.Write(layer, stored[..300_000], isComplete: false);
        target.RunFor(1);
        target.Restart();

        Assert.Equal(stored[300_000..], _node.Read(layer, offset: 300_000));
        Assert.Equal((300_000, layer), target.Write(layer, stored));
        Assert.Equal((layer.Size, layer), target.Write(layer, stored));
        Assert.Equal(EngineVolumes.IdentityFromLabel("restorer"), target.Ask(Restore(_volume, [layer])).Identity);
        Assert.Equal(RandomBytes(Bytes), target.Engine.Volumes.Find("db")!.Files.Contents["/rows"]);
        Assert.Equal(Bytes, target.Ask(new() { Measure = _volume }).Size);
    }

    [Theory]
    [InlineData(false, SwarmErrorCode.Aborted)]
    [InlineData(true, SwarmErrorCode.ResourceExhausted)]
    public void Write_WrongBytesOrFullDisk_LeavesNothing(bool isFull, SwarmErrorCode code)
    {
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;
        var target = new DataNode { Disk = { Quota = isFull ? 400_000 : long.MaxValue } };

        Assert.Equal(code, Assert.Throws<SwarmException>(() => target.Write(layer, new byte[layer.Size])).Code);
        Assert.Empty(target.Disk.List());
    }

    [Fact]
    public void Read_WithKey_IsACompressedTarArchiveThatCanBeImported()
    {
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;

        byte[] exported = _node.Read(WithKey(layer));
        Layer imported = _node.Write(NewLayer("b"), exported).Layer!;
        _node.Ask(Restore(new() { Volume = "copy" }, [imported]));

        using var reader = new TarReader(new ZstandardStream(new MemoryStream(exported), CompressionMode.Decompress));
        Assert.True(reader.GetNextEntry() is { Name: "./rows", Length: Bytes });
        Assert.Equal(layer.ContentSize, imported.ContentSize);
        Assert.Equal(RandomBytes(Bytes), _node.Engine.Volumes.Find("copy")!.Files.Contents["/rows"]);
    }

    [Fact]
    public void Read_WrongKey_KeepsTheLayerButDamageDoesNot()
    {
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;
        Layer wrong = layer.Clone();
        wrong.Key = NewLayer("b").Key;
        Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => _node.Read(wrong)).Code);

        _node.Disk.FlipBit("a.layer", 500_000);

        Assert.Equal(NodeData.DamagedReason, Assert.Throws<SwarmException>(() => _node.Read(layer)).Reason);
        Assert.Null(_node.Disk.GetLength("a.layer"));
    }

    [Theory]
    [InlineData("garbage", "not valid")]
    [InlineData("window", "--long")]
    [InlineData("truncated", "incomplete")]
    [InlineData("bomb", "expands")]
    public void Import_BadStream_IsRefused(string problem, string message)
    {
        using var buffer = new MemoryStream();
        var options = new ZstandardCompressionOptions { Quality = 1, WindowLog2 = problem == "window" ? 24 : 20 };
        using (var compressor = new ZstandardStream(buffer, options))
        {
            compressor.Write(new byte[problem == "bomb" ? 2 << 20 : 1000]);
        }

        byte[] data = problem == "garbage" ? RandomBytes(100) : buffer.ToArray()[..^(problem == "truncated" ? 2 : 0)];

        Assert.Contains(message, Assert.Throws<SwarmException>(() => _node.Write(NewLayer("a"), data, maxBytes: 1 << 20)).Message);
        Assert.Empty(_node.Disk.List());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Capture_OverTheLimitOrOnAFullDisk_LeavesNothing(bool isFull)
    {
        NodeDataRequest request = Capture(_volume, "a");
        request.Capture.MaxBytes = isFull ? 0 : 400_000;
        _node.Disk.Quota = isFull ? 400_000 : long.MaxValue;

        Assert.Equal(SwarmErrorCode.ResourceExhausted, _node.Fail(request).Code);
        Assert.Empty(_node.Disk.List());
    }

    [Fact]
    public void Capture_NodeCrashes_NextAgentDeletesTheRest()
    {
        _node.Engine.Latency = TimeSpan.FromSeconds(2);
        _ = _node.Begin(Capture(_volume, "a"));
        _node.RunFor(5);
        Assert.NotEmpty(_node.Disk.List());

        _node.Restart();
        _node.RunFor(1);

        Assert.Empty(_node.Disk.List());
    }

    [Fact]
    public void Capture_VolumeWasReplaced_IsFullOrMissing()
    {
        string identity = _node.Ask(new() { Describe = _volume }).Identity;
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;
        Assert.Null(_node.Ask(Capture(_volume, "b", layer)).Layer);

        _node.Engine.Prune();
        _node.CreateVolume("db", Bytes, creator: "another");

        Assert.True(_node.Ask(Capture(_volume, "c", layer)).IsFull);
        Assert.Equal(SwarmErrorCode.NotFound, _node.Fail(Capture(new() { Volume = "db", Identity = identity }, "d")).Code);
        Assert.Equal(SwarmErrorCode.AlreadyExists, _node.Fail(Restore(_volume, [layer])).Code);
    }

    [Fact]
    public void Capture_ManyAtOnce_AllFinishAFewAtATime()
    {
        _node.Engine.Latency = TimeSpan.FromSeconds(1);

        List<Task<NodeDataResult>> captures =
        [
            .. Enumerable.Range(0, 6).Select(i => _node.Begin(Capture(_node.CreateVolume($"v{i}", 10), $"l{i}"))),
        ];
        _node.RunFor(3.5);

        Assert.Equal(4, captures.Count(static capture => capture.IsCompleted));
        Assert.All(captures, capture => Assert.True(_node.Await(capture).IsFull));
    }

    [Fact]
    public void Restore_DiskHasNoRoomForAnIndex_Succeeds()
    {
        Layer layer = _node.Ask(Capture(_volume, "a")).Layer;
        _node.Disk.Quota = 0;

        _node.Ask(Restore(new() { Volume = "copy" }, [layer]));

        Assert.Equal(RandomBytes(Bytes), _node.Engine.Volumes.Find("copy")!.Files.Contents["/rows"]);
    }

    [Fact]
    public void Collect_LayerIsNamedAfterTheListing_KeepsOnlyThat()
    {
        _node.Ask(Capture(_volume, "a"));
        Layer kept = _node.Ask(Capture(_node.CreateVolume("other", 10), "b")).Layer;
        _node.Write(new Layer(kept) { Id = "c" }, new byte[10], isComplete: false);
        _node.RunFor(1);
        var named = new TaskCompletionSource();
        NodeDataResult? listing = null;
        Task<NodeDataResult> collection = _node.Begin(new() { Collect = true }, async channel =>
        {
            listing = await ReadResultAsync(channel);
            await named.Task;
            await channel.SendInputAsync(new NodeDataResult { LayerIds = { "a", "b", "c" } }.ToByteArray(), CancellationToken.None);
            return await ReadResultAsync(channel);
        });
        _node.RunFor(1);

        _node.Read(kept);
        named.SetResult();

        long size = _node.Await(collection).Size;
        Assert.Equal(new NodeDataResult { LayerIds = { "a", "b" }, PartialLayerIds = { "c" } }, listing);
        Assert.Equal(["b"], _node.Disk.List().Keys.Select(Layers.LayerNames.GetId).Distinct());
        Assert.Equal(_node.Disk.UsedBytes, size);
    }

    [Theory]
    [InlineData("")]
    [InlineData("../a")]
    [InlineData("a.layer")]
    public void Request_InvalidLayerId_IsRefused(string id) =>
        Assert.Equal(SwarmErrorCode.InvalidArgument, _node.Fail(Capture(_volume, id)).Code);
}
