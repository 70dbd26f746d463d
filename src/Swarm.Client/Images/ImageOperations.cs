// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Images;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Brings container images to nodes without a registry, and lists and removes images there. Each method returns the result of each node. A
/// problem of one node is part of its result, and the other nodes continue. Thread-safe.
/// </summary>
public class ImageOperations
{
    private const int ChunkBytes = 256 * 1024;

    private readonly ApiCalls _calls;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ImageOperations()
        : this(TestDoubles.Calls) { }

    internal ImageOperations(ApiCalls calls) => _calls = calls;

    /// <summary>
    /// Sends an archive with images to nodes. All nodes receive it at the same time, and the slowest node limits the speed. Nothing is stored on
    /// the managers. Nodes that join the cluster later do not have the images.
    /// </summary>
    /// <param name="archive">
    /// The archive, in the format of <c>docker save</c>. It can be compressed. If the stream can seek, it is sent again after an election.
    /// </param>
    /// <param name="nodeIds">The ids of the nodes. Default: all nodes that run containers.</param>
    /// <param name="sentBytes">Receives the number of bytes that the nodes have accepted so far. Default: null.</param>
    /// <param name="cancellationToken">Cancels the call. Nodes that have not received everything discard the archive.</param>
    /// <returns>The result of each node, with the names of its new images. Empty if the cluster has no node that runs containers.</returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted. The nodes do not have the images then.</exception>
    public virtual IAsyncEnumerable<NodeImagesResult> LoadAsync(
        Stream archive,
        IReadOnlyList<string>? nodeIds = null,
        IProgress<long>? sentBytes = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(archive);
        if (!archive.CanSeek)
        {
            return LoadOnceAsync(archive, nodeIds, sentBytes, cancellationToken);
        }

        long start = archive.Position;
        return RetryAsync(
            () =>
            {
                archive.Position = start;
                return LoadOnceAsync(archive, nodeIds, sentBytes, cancellationToken);
            },
            cancellationToken
        );
    }

    private async IAsyncEnumerable<NodeImagesResult> LoadOnceAsync(
        Stream archive,
        IReadOnlyList<string>? nodeIds,
        IProgress<long>? sentBytes,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using AsyncDuplexStreamingCall<LoadImagesRequest, NodeImagesResult> call = _calls.Images.Load(cancellationToken: cancellationToken);
        await SendAsync(call.RequestStream, archive, new ImageNodes { NodeIds = { nodeIds ?? [] } }, sentBytes, cancellationToken);
        while (await MoveNextAsync(call.ResponseStream, cancellationToken))
        {
            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Sends an archive file with images to nodes. A node that already has some layers of the images does not receive them again. So after a
    /// change of a program, only a small part of its image is sent.
    /// </summary>
    /// <param name="path">The path of the archive, in the format of <c>docker save</c>. If it is compressed, the nodes receive all layers.</param>
    /// <param name="nodeIds">The ids of the nodes. Default: all nodes that run containers.</param>
    /// <param name="sentBytes">Receives the number of bytes that were sent so far. Default: null.</param>
    /// <param name="cancellationToken">Cancels the call. Nodes that have not received everything discard the archive.</param>
    /// <returns>The result of each node, as for <see cref="LoadAsync"/>.</returns>
    /// <exception cref="SwarmException">The file is not an archive, or the call was rejected or interrupted.</exception>
    /// <exception cref="IOException">The file cannot be read, or the disk for temporary files is full.</exception>
    public virtual IAsyncEnumerable<NodeImagesResult> LoadFileAsync(
        string path,
        IReadOnlyList<string>? nodeIds = null,
        IProgress<long>? sentBytes = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(path);
        return RetryAsync(() => LoadFileOnceAsync(path, nodeIds, sentBytes, cancellationToken), cancellationToken);
    }

    private async IAsyncEnumerable<NodeImagesResult> LoadFileOnceAsync(
        string path,
        IReadOnlyList<string>? nodeIds,
        IProgress<long>? sentBytes,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        ArchiveLayers layers = await ArchiveLayers.ReadAsync(path, cancellationToken);
        var request = new ListImagesRequest
        {
            Nodes = new ImageNodes { NodeIds = { nodeIds ?? [] } },
            WithLayers = true,
        };
        List<(string NodeId, IReadOnlyList<string> Known)> nodes = [];
        await foreach (
            NodeImagesResult node in ReadAsync(() => _calls.Images.List(request, cancellationToken: cancellationToken), cancellationToken)
        )
        {
            // A node that does not respond has no images here. Its error is the result of the transfer.
            nodes.Add((node.NodeId, layers.FindKnownFiles([.. node.Images.Select(static i => i.Layers)])));
        }

        var total = new TotalBytes(sentBytes);
        List<string> failed = [];
        foreach (var same in nodes.GroupBy(static n => string.Join('\n', n.Known), StringComparer.Ordinal))
        {
            IReadOnlyList<string> known = same.First().Known;
            await using Stream archive = await layers.OpenWithoutAsync(known, cancellationToken);
            await foreach (
                NodeImagesResult node in LoadOnceAsync(archive, [.. same.Select(static n => n.NodeId)], total.Start(), cancellationToken)
            )
            {
                if (node.Error.Length == 0 || known.Count == 0)
                {
                    yield return node;
                }
                else
                {
                    failed.Add(node.NodeId);
                }
            }
        }

        if (failed.Count > 0)
        {
            // These nodes may have removed a layer in the meantime. So they receive the complete archive.
            await using FileStream archive = File.OpenRead(path);
            await foreach (NodeImagesResult node in LoadOnceAsync(archive, failed, total.Start(), cancellationToken))
            {
                yield return node;
            }
        }
    }

    /// <summary>Lists the images that no task, no service and no revision in the history of a service needs.</summary>
    /// <param name="all">False for only the other versions of the images that services use. Default: false.</param>
    /// <param name="nodeIds">The ids of the nodes. Default: all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The images of each node. Containers outside the cluster can still use them.</returns>
    /// <exception cref="SwarmException">A call was rejected or interrupted.</exception>
    public virtual async IAsyncEnumerable<NodeImagesResult> ListUnusedAsync(
        bool all = false,
        IReadOnlyList<string>? nodeIds = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var tasks = new TaskOperations(_calls);
        var services = new ServiceOperations(_calls, tasks);
        List<Api.TaskSpec?> specs = [.. (await tasks.ListAsync(null, cancellationToken)).Select(static task => task.Spec)];
        foreach (Api.Objects.Service service in await services.ListAsync(null, cancellationToken))
        {
            specs.AddRange([service.Spec.Task, service.PreviousSpec?.Task]);
            specs.AddRange((await services.GetHistoryAsync(service.Id, cancellationToken)).Revisions.Select(static r => r.Spec?.Task));
        }

        var unused = new UnusedImages(specs.Select(static spec => spec?.Container?.Image).OfType<string>());
        await foreach (NodeImagesResult node in ListAsync(null, nodeIds, cancellationToken))
        {
            yield return new NodeImagesResult
            {
                NodeId = node.NodeId,
                Error = node.Error,
                Images = { node.Images.Where(image => unused.Contains(image, all)) },
            };
        }
    }

    /// <summary>Lists the images of nodes.</summary>
    /// <param name="name">The name of an image, for example <c>web:1.4</c>. A name without a tag selects all tags. Default: all images.</param>
    /// <param name="nodeIds">The ids of the nodes. Default: all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The images of each node.</returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted.</exception>
    public virtual IAsyncEnumerable<NodeImagesResult> ListAsync(
        string? name = null,
        IReadOnlyList<string>? nodeIds = null,
        CancellationToken cancellationToken = default
    )
    {
        var request = new ListImagesRequest
        {
            Nodes = new ImageNodes { NodeIds = { nodeIds ?? [] } },
            Name = name ?? "",
        };
        return RetryAsync(
            () => ReadAsync(() => _calls.Images.List(request, cancellationToken: cancellationToken), cancellationToken),
            cancellationToken
        );
    }

    /// <summary>Pulls an image on nodes, so that tasks don't have to wait for it.</summary>
    /// <param name="image">The image name, such as <c>python:3.13</c>.</param>
    /// <param name="credentials">The registry credentials, which are not stored. Default: none.</param>
    /// <param name="nodeIds">The node IDs. Default: all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the wait. The nodes keep pulling.</param>
    /// <returns>One result per node. Check <see cref="NodeImagesResult.Error"/>, because a failed pull does not throw.</returns>
    /// <exception cref="SwarmException">The image name is invalid, or the call was rejected or interrupted.</exception>
    public virtual async Task<IReadOnlyList<NodeImagesResult>> PullAsync(
        string image,
        RegistryCredentials? credentials = null,
        IReadOnlyList<string>? nodeIds = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(image);
        var request = new PullImageRequest
        {
            Nodes = new ImageNodes { NodeIds = { nodeIds ?? [] } },
            Name = image,
            RegistryAuth = credentials?.Encode() ?? "",
        };
        IAsyncEnumerable<NodeImagesResult> pulls = RetryAsync(
            () => ReadAsync(() => _calls.Images.Pull(request, cancellationToken: cancellationToken), cancellationToken),
            cancellationToken
        );
        List<NodeImagesResult> results = [];
        await foreach (NodeImagesResult result in pulls)
        {
            results.Add(result);
        }

        return results;
    }

    /// <summary>Removes an image from nodes.</summary>
    /// <param name="name">The name or the id of the image.</param>
    /// <param name="force">True to remove the image also if it has other names, or if a stopped container uses it.</param>
    /// <param name="nodeIds">The ids of the nodes. Default: all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The result of each node. It has no images if the node did not have the image.</returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted.</exception>
    public virtual IAsyncEnumerable<NodeImagesResult> RemoveAsync(
        string name,
        bool force = false,
        IReadOnlyList<string>? nodeIds = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var request = new RemoveImageRequest
        {
            Nodes = new ImageNodes { NodeIds = { nodeIds ?? [] } },
            Name = name,
            Force = force,
        };
        return RetryAsync(
            () => ReadAsync(() => _calls.Images.Remove(request, cancellationToken: cancellationToken), cancellationToken),
            cancellationToken
        );
    }

    // Each node has one result, also after a retry.
    private async IAsyncEnumerable<NodeImagesResult> RetryAsync(
        Func<IAsyncEnumerable<NodeImagesResult>> open,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var nodes = new HashSet<string>(StringComparer.Ordinal);
        await foreach (
            NodeImagesResult result in new CallRetry(_calls.Time).ReadAsync(() => open().Where(r => nodes.Add(r.NodeId)), cancellationToken)
        )
        {
            yield return result;
        }
    }

    private static async IAsyncEnumerable<NodeImagesResult> ReadAsync(
        Func<AsyncServerStreamingCall<NodeImagesResult>> start,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using AsyncServerStreamingCall<NodeImagesResult> call = start();
        while (await MoveNextAsync(call.ResponseStream, cancellationToken))
        {
            yield return call.ResponseStream.Current;
        }
    }

    private static async Task SendAsync(
        IClientStreamWriter<LoadImagesRequest> requests,
        Stream archive,
        ImageNodes nodes,
        IProgress<long>? sentBytes,
        CancellationToken cancellationToken
    )
    {
        byte[] chunk = new byte[ChunkBytes];
        long sent = 0;
        try
        {
            await requests.WriteAsync(new LoadImagesRequest { Nodes = nodes }, CancellationToken.None); // The token already cancels the call.
            while (await archive.ReadAtLeastAsync(chunk, chunk.Length, throwOnEndOfStream: false, cancellationToken) is > 0 and var count)
            {
                await requests.WriteAsync(new LoadImagesRequest { Data = ByteString.CopyFrom(chunk, 0, count) }, CancellationToken.None);
                sent += count;
                sentBytes?.Report(sent);
            }

            await requests.CompleteAsync();
        }
        catch (Exception e) when (e is InvalidOperationException or RpcException)
        {
            // The manager needs no more data: all nodes have failed, or the call was rejected. The responses contain the reason.
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static Task<bool> MoveNextAsync(IAsyncStreamReader<NodeImagesResult> results, CancellationToken cancellationToken) =>
        ApiCalls.MoveNextAsync(results, cancellationToken, "this manager cannot send images to nodes");

    /// <summary>Adds the bytes of several transfers.</summary>
    private sealed class TotalBytes(IProgress<long>? sentBytes) : IProgress<long>
    {
        private long _before;
        private long _current;

        public TotalBytes Start()
        {
            _before = _before + _current;
            _current = 0;
            return this;
        }

        public void Report(long value)
        {
            _current = value;
            sentBytes?.Report(_before + value);
        }
    }
}
