// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Requests;

/// <summary>Keeps the images of workspaces as layers, and gives them back to the engine. Runs only in the agent's mailbox.</summary>
internal sealed class ImageCopies(INodeData engine, INodeImages? images, DataLocks locks, TaskScope scope)
{
    public async Task<NodeDataResult> SaveAsync(DataCall call)
    {
        ImageLayer request = call.Request.SaveImage;
        SwarmException.Require(request.Image is not null, "the request must name an image");
        await locks.LockLayerAsync(call, request.Layer.Id);
        await locks.TakeMailboxAsync(call, FileSetRequests.Pool, FileSetRequests.MaxConcurrency);
        ContentSink archive = await call.WriteAsync(request.Layer, maxBytes: 0);
        await call.CallAsync(scope, async token =>
        {
            await engine.SaveImageAsync(request.Image, archive, token);
            return true;
        });
        return new NodeDataResult { Layer = await archive.CommitAsync() };
    }

    public async Task<NodeDataResult> LoadAsync(DataCall call)
    {
        ImageLayer request = call.Request.LoadImage;
        SwarmException.Require(request.Image is not null, "the request must name an image");
        ImageSource? found = null;
        string problem = "no registry is known to have it";
        try
        {
            found = await FindAsync();
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable || request.Layer is not null)
        {
            problem = e.Message;
        }

        if (found is null && request.Layer is not null && images is not null)
        {
            await locks.TakeMailboxAsync(call, FileSetRequests.Pool, FileSetRequests.MaxConcurrency);
            await call.VerifyAsync(request.Layer);
            ContentSource archive = await call.ReadAsync(request.Layer);
            await call.CallAsync(scope, token => images.LoadAsync(archive, token));
            found = await FindAsync();
            problem = "its copy turned out to be another image";
        }

        string name = request.Image.Reference.Length > 0 ? request.Image.Reference : request.Image.LocalId;
        return new NodeDataResult
        {
            Image = found ?? throw new SwarmException(SwarmErrorCode.NotFound, $"the node cannot get the image {name}: {problem}"),
        };

        Task<ImageSource?> FindAsync() => call.CallAsync(scope, token => engine.FindImageAsync(request.Image, request.RegistryAuth, token));
    }
}
