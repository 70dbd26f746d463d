// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>Copies images between engines, so that an image built or loaded on one can run on the others without a registry.</summary>
internal static class ImageCopy
{
    /// <summary>Copies an image to the target engine from any engine on the same platform that has it.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="request">The request that needs the image.</param>
    /// <param name="image">The image name or ID.</param>
    /// <param name="target">The engine to copy the image to.</param>
    /// <returns>True if the image was copied.</returns>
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
