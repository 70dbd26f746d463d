// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Security.Cryptography;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Testing.Tests;

/// <summary>Sends images through real managers and agents. The executors only record what they receive.</summary>
public sealed class NodeImagesTests : IAsyncLifetime
{
    // More than the buffers between the client and the nodes can hold.
    private const int ArchiveBytes = 8 * 1024 * 1024;

    private readonly ConcurrentDictionary<string, ImageExecutor> _executors = new(StringComparer.Ordinal);
    private TestCluster? _cluster;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private TestCluster Cluster => _cluster!;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Workers = 1,
                Time = new FakeTimeProvider(),
                Executors = name => [_executors.GetOrAdd(name, static _ => new ImageExecutor())],
            }
        );

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task SetPool_AfterARebuildOnAnyNode_OutdatesItsInstances()
    {
        await Cluster.Client.Images.LoadAsync(new MemoryStream([1]), cancellationToken: Cancel).ToArrayAsync(Cancel);
        List<string> hashes = [await SetPoolAsync()];
        Assert.Equal(hashes[0], await SetPoolAsync());

        foreach (ImageExecutor node in _executors.Values)
        {
            node.ImageId = "sha256:2";
            hashes.Add(await SetPoolAsync());
        }

        Assert.Equal(5, hashes.Distinct().Count());

        async Task<string> SetPoolAsync()
        {
            await Cluster.Client.Sandboxes.SetPoolAsync("pool", Sandbox.Image("web:1.4"), size: 0, Cancel);
            return SandboxRecords.ReadPool(Cluster.State.Get<Resource>(SandboxRecords.GetPoolKey("pool"))!).SpecHash;
        }
    }

    [Fact]
    public async Task Load_Archive_ReachesAllNodesUnchanged()
    {
        byte[] archive = CreateArchive();
        using var stream = new MemoryStream(archive);
        var sent = new LastValue();

        NodeImagesResult[] results = await Cluster
            .Client.Images.LoadAsync(stream, sentBytes: sent, cancellationToken: Cancel)
            .ToArrayAsync(Cancel);

        Assert.Equal(4, results.Select(static r => r.NodeId).Distinct().Count());
        Assert.All(results, static r => Assert.Equal(("", "web:1.4"), (r.Error, Assert.Single(r.Images).Names[0])));
        Assert.All(_executors.Values, e => Assert.Equal(Convert.ToHexString(SHA256.HashData(archive)), e.Digest));
        Assert.Equal(archive.Length, sent.Value);
    }

    [Fact]
    public async Task Load_OneDiskIsFull_TheOtherNodesContinue()
    {
        _executors["node-2"].FreeBytes = 1_000_000;
        using var stream = new MemoryStream(CreateArchive());

        NodeImagesResult[] results = await Cluster.Client.Images.LoadAsync(stream, cancellationToken: Cancel).ToArrayAsync(Cancel);

        Assert.Equal(["", "", "", "no space left on device"], results.Select(static r => r.Error).Order(StringComparer.Ordinal));
        Assert.Equal(3, _executors.Values.Count(static e => e.Digest.Length > 0));
    }

    [Fact]
    public async Task Load_ClientStopsInTheMiddle_NoNodeHasTheImage()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await pipe.Writer.WriteAsync(new byte[100_000], Cancel);
        Task loading = Cluster
            .Client.Images.LoadAsync(pipe.Reader.AsStream(), cancellationToken: stop.Token)
            .ToArrayAsync(stop.Token)
            .AsTask();
        await pipe.Writer.WriteAsync(new byte[1_000_000], Cancel);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => loading);
        Assert.All(_executors.Values, static e => Assert.Equal("", e.Digest));
        Assert.Empty(
            (await Cluster.Client.Images.ListAsync(cancellationToken: Cancel).ToArrayAsync(Cancel)).SelectMany(static r => r.Images)
        );
    }

    [Fact]
    public async Task ListAndRemove_SelectedNode_LeaveTheOthers()
    {
        using var stream = new MemoryStream(new byte[10]);
        NodeImagesResult[] loaded = await Cluster.Client.Images.LoadAsync(stream, cancellationToken: Cancel).ToArrayAsync(Cancel);
        Assert.All(loaded, static r => Assert.Equal("", r.Error));
        string first = loaded[0].NodeId;

        NodeImagesResult removed = Assert.Single(
            await Cluster.Client.Images.RemoveAsync("web:1.4", nodeIds: [first], cancellationToken: Cancel).ToArrayAsync(Cancel)
        );
        Assert.Equal((first, "web:1.4"), (removed.NodeId, removed.Images[0].Names[0]));

        NodeImagesResult[] left = await Cluster.Client.Images.ListAsync("web:1.4", cancellationToken: Cancel).ToArrayAsync(Cancel);
        Assert.Equal(
            loaded.Select(static r => r.NodeId).Where(id => id != first).Order(),
            left.Where(static r => r.Images.Count == 1).Select(static r => r.NodeId).Order()
        );
    }

    [Fact]
    public async Task Pull_PrivateImage_ReportsEachNode()
    {
        var denied = await Cluster.Client.Images.PullAsync("web:2", cancellationToken: Cancel);
        var pulled = await Cluster.Client.Images.PullAsync("web:2", new() { Username = "me", Password = "pw" }, cancellationToken: Cancel);

        Assert.NotEmpty(pulled);
        Assert.All(denied, static r => Assert.Equal("unauthorized", r.Error));
        Assert.All(pulled, static r => Assert.Equal("web:2", Assert.Single(r.Images).Names[0]));
    }

    [Fact]
    public async Task List_UnknownNode_IsRejected()
    {
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(async () =>
            await Cluster.Client.Images.ListAsync(nodeIds: ["none"], cancellationToken: Cancel).ToArrayAsync(Cancel)
        );

        Assert.Equal((SwarmErrorCode.NotFound, "node none not found"), (error.Code, error.Message));
    }

    [Fact]
    public async Task Load_NodeIsDown_IsItsResult()
    {
        TestClusterNode worker = Cluster.Nodes[^1];
        string id = worker.Id;
        await Cluster.KillAsync(worker);
        await Cluster.WaitUntilAsync("the node is DOWN", s => s.Get<Node>(id)!.Status.State == NodeStatus.Types.State.Down);
        using var stream = new MemoryStream(CreateArchive());

        NodeImagesResult[] results = await Cluster.Client.Images.LoadAsync(stream, cancellationToken: Cancel).ToArrayAsync(Cancel);

        Assert.Contains("is not connected", Assert.Single(results, static r => r.Error.Length > 0).Error, StringComparison.Ordinal);
        Assert.Equal(3, results.Count(static r => r.Images.Count == 1));
    }

    private static byte[] CreateArchive()
    {
        byte[] archive = new byte[ArchiveBytes];
        new Random(1).NextBytes(archive);
        return archive;
    }

    private sealed class LastValue : IProgress<long>
    {
        public long Value { get; private set; }

        public void Report(long value) => Value = value;
    }
}
