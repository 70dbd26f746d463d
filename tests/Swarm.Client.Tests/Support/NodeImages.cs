// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Tests.Clients;

/// <summary>A fake image service backed by in-memory nodes.</summary>
internal sealed class NodeImages : Api.Ext.Images.ImagesBase
{
    /// <summary>Gets each node's images, keyed by node ID.</summary>
    public SortedDictionary<string, List<NodeImage>> Nodes { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the errors that nodes should return, keyed by node ID.</summary>
    public Dictionary<string, string> Errors { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets a callback that validates each archive and returns the error for nodes to report, or an empty string.
    /// </summary>
    public Func<byte[], string> Check { get; set; } = static _ => "";

    /// <summary>Gets the archives that were sent.</summary>
    public List<byte[]> Archives { get; } = [];

    public override async Task Load(
        IAsyncStreamReader<LoadImagesRequest> requestStream,
        IServerStreamWriter<NodeImagesResult> responseStream,
        ServerCallContext context
    )
    {
        await requestStream.MoveNext(context.CancellationToken);
        ImageNodes selected = requestStream.Current.Nodes;
        using var archive = new MemoryStream();
        while (await requestStream.MoveNext(context.CancellationToken))
        {
            requestStream.Current.Data.WriteTo(archive);
        }

        Archives.Add(archive.ToArray());
        string problem = Check(archive.ToArray());
        await RespondAsync(
            selected,
            responseStream,
            images =>
            {
                images.Add(
                    new NodeImage
                    {
                        Id = "sha256:0123456789abcdef",
                        Names = { "web:latest" },
                        Size = archive.Length,
                    }
                );
                return [new NodeImage { Names = { "web:latest" } }];
            },
            problem
        );
    }

    public override Task List(ListImagesRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        RespondAsync(request.Nodes, responseStream, images =>
            images.Where(i => request.Name.Length == 0 || i.Names.Contains(request.Name))
        );

    public override Task Remove(
        RemoveImageRequest request,
        IServerStreamWriter<NodeImagesResult> responseStream,
        ServerCallContext context
    ) => RespondAsync(request.Nodes, responseStream, images =>
        {
            NodeImage[] removed = [.. images.Where(i => i.Names.Contains(request.Name))];
            images.RemoveAll(removed.Contains);
            return removed;
        });

    private async Task RespondAsync(
        ImageNodes selected,
        IServerStreamWriter<NodeImagesResult> results,
        Func<List<NodeImage>, IEnumerable<NodeImage>> execute,
        string problem = ""
    )
    {
        foreach ((string id, List<NodeImage> images) in Nodes.Where(n => selected.NodeIds.Count == 0 || selected.NodeIds.Contains(n.Key)))
        {
            string error = Errors.GetValueOrDefault(id, problem);
            await results.WriteAsync(
                error.Length > 0
                    ? new NodeImagesResult { NodeId = id, Error = error }
                    : new NodeImagesResult { NodeId = id, Images = { execute(images) } }
            );
        }
    }
}
