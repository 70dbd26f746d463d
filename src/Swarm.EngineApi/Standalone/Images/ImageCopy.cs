// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>
/// Copies an image from one engine to another. So an image that was built or loaded on one engine can run on all of them, without a
/// registry.
/// </summary>
internal static class ImageCopy
{
    /// <summary>Copies an image to an engine, if another engine with the same platform has it.</summary>
    /// <param name="cluster">The engines.</param>
    /// <param name="request">The request that needs the image.</param>
    /// <param name="image">The name or id of the image.</param>
    /// <param name="target">The engine that does not have the image.</param>
    /// <returns>False if the engine still does not have it.</returns>
    public static async Task<bool> TryCopyAsync(StandaloneCluster cluster, EngineRequest request, string image, EngineMember target)
    {
        if (image.Length == 0)
        {
            return false;
        }

        string path = $"/images/{EngineCall.Escape(image)}";
        IReadOnlyList<EngineResult> owners = await cluster.FindAllAsync(request, path + "/json");
        if (
            owners.Any(o => o.Member == target)
            || owners.FirstOrDefault(o => o.Engine.Description.Platform.Equals(target.Details!.Description.Platform)) is not { } source
        )
        {
            return false;
        }

        EngineApiLog.CopyImage(cluster.Logger, image, source.Engine.Name, target.Details!.Name);
        using HttpResponseMessage file = await source.Member.Client.OpenAsync(
            EngineCall.Get(path + "/get"),
            Timeout.InfiniteTimeSpan,
            request.Aborted
        );
        if (!file.IsSuccessStatusCode)
        {
            return false;
        }

        var content = new StreamContent(await file.Content.ReadAsStreamAsync(request.Aborted));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/x-tar");
        EngineReply reply = await target.Client.SendAsync(
            new EngineCall(HttpMethod.Post, "/images/load?quiet=1") { Content = content },
            Timeout.InfiniteTimeSpan,
            request.Aborted
        );
        return reply.IsSuccess;
    }
}
