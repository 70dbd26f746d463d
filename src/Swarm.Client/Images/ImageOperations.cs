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
/// Distributes container images to nodes without using a registry, and lists and removes them. Each method returns one result per node. A
/// failure on one node appears in its result and does not affect the others. Thread-safe.
/// </summary>
public class ImageOperations
{
    private const int ChunkBytes = 256 * 1024;

    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected ImageOperations()
        : this(TestDoubles.Calls) { }

    internal ImageOperations(ApiCalls calls) => _calls = calls;

    /// <summary>
    /// Streams an image archive to several nodes concurrently, at the pace of the slowest. Managers do not store it, so nodes that join
    /// later do not receive the images.
    /// </summary>
    /// <param name="archive">
    /// A <c>docker save</c> archive, optionally compressed. A seekable stream is resent if the connection to the manager is lost.
    /// </param>
    /// <param name="nodeIds">The node IDs, or null for all unreserved nodes that run containers.</param>
    /// <param name="sentBytes">Optionally receives the number of bytes that the nodes have accepted so far.</param>
    /// <param name="cancellationToken">Cancels the call. Nodes discard partially received archives.</param>
    /// <returns>One result per node, listing the loaded images. Empty if no node runs containers.</returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted, and the images were not loaded.</exception>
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
    /// Sends an image archive file to nodes, skipping layers they already have. An application change typically transfers only a small part
    /// of the image.
    /// </summary>
    /// <param name="path">The path of a <c>docker save</c> archive. A compressed archive is sent in full.</param>
    /// <param name="nodeIds">The node IDs, or null for all unreserved nodes that run containers.</param>
    /// <param name="sentBytes">Optionally receives the number of bytes sent so far.</param>
    /// <param name="cancellationToken">Cancels the call. Nodes discard partially received archives.</param>
    /// <returns>One result per node. See <see cref="LoadAsync"/>.</returns>
    /// <exception cref="SwarmException">The file is not an archive, or the call was rejected or interrupted.</exception>
    /// <exception cref="IOException">The file cannot be read, or the temporary directory is out of space.</exception>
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
            // Treat an unresponsive node as having no images. The transfer will report its error.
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
            // These nodes may have removed a layer since it was listed, so retry with the full archive.
            await using FileStream archive = File.OpenRead(path);
            await foreach (NodeImagesResult node in LoadOnceAsync(archive, failed, total.Start(), cancellationToken))
            {
                yield return node;
            }
        }
    }

    /// <summary>Lists images that are not referenced by any task, service or service revision.</summary>
    /// <param name="all">True to list all unused images, or false (the default) to list only unused versions of referenced images.</param>
    /// <param name="nodeIds">The node IDs, or null for all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The unused images on each node. Containers not managed by the cluster may still use them.</returns>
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

    /// <summary>Lists the images on nodes.</summary>
    /// <param name="name">An image name such as <c>web:1.4</c>, or null for all images. A name without a tag matches every tag.</param>
    /// <param name="nodeIds">The node IDs, or null for all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The images on each node.</returns>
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
    /// <param name="credentials">Optional registry credentials, which are not stored.</param>
    /// <param name="nodeIds">The node IDs, or null for all nodes that run containers. With credentials, null excludes reserved nodes.</param>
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
    /// <param name="name">The image name or ID.</param>
    /// <param name="force">True to remove the image even if it has other names or is used by a stopped container.</param>
    /// <param name="nodeIds">The node IDs, or null for all nodes that run containers.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>One result per node, with an empty image list if the node did not have the image.</returns>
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

    // Yields only one result per node, even across retries.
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
            await requests.WriteAsync(new LoadImagesRequest { Nodes = nodes }, CancellationToken.None); // The token cancels the call.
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
            // The manager stopped reading because all nodes failed or the call was rejected. The response stream has the reason.
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static Task<bool> MoveNextAsync(IAsyncStreamReader<NodeImagesResult> results, CancellationToken cancellationToken) =>
        ApiCalls.MoveNextAsync(results, cancellationToken, "this manager cannot send images to nodes");

    /// <summary>Reports cumulative progress across several transfers.</summary>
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
