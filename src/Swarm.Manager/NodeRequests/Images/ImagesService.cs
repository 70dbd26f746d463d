// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>The gRPC service that loads, lists and removes the images of nodes. Thread-safe.</summary>
/// <param name="requests">Connects the clients with the nodes.</param>
internal sealed class ImagesService(NodeRequestsService requests) : Images.ImagesBase
{
    public override Task Load(
        IAsyncStreamReader<LoadImagesRequest> requestStream, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        requests.LoadImagesAsync(requestStream, responseStream, context);

    public override Task List(ListImagesRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        requests.ListImagesAsync(request, responseStream, context.CancellationToken);

    public override Task Remove(RemoveImageRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        requests.RemoveImageAsync(request, responseStream, context);
}
