// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Images;

/// <summary>The route that looks up an image's digest and platforms in its registry.</summary>
internal sealed class DistributionRoutes(INodeEngine engine, ImageResolver images)
{
    private const string End = "/json";

    // Use a catch-all parameter because image names can contain slashes.
    public static void Map(RouteGroup<DistributionRoutes> routes) =>
        routes.Get("/distribution/{**image}", static (r, request) => r.GetAsync(request));

    private async Task GetAsync(EngineRequest request)
    {
        string path = request.Path("image");
        if (!path.EndsWith(End, StringComparison.Ordinal))
        {
            throw EngineApiException.NoRoute();
        }

        try
        {
            // Prefer the engine, which knows about registry mirrors and certificates.
            await engine.ForwardAsync(request);
            return;
        }
        catch (EngineApiException e) when (e.Status == StatusCodes.Status503ServiceUnavailable && !request.Http.Response.HasStarted)
        {
            // The engine is unavailable, so query the registry directly.
        }

        await request.WriteAsync(await ReadAsync(request, path[..^End.Length]));
    }

    private async Task<DockerDistribution> ReadAsync(EngineRequest request, string image)
    {
        try
        {
            ImageManifest manifest = await images.InspectAsync(image, RegistryHeader.Decode(RegistryHeader.Read(request)), request.Aborted);
            return new DockerDistribution
            {
                Descriptor = new DockerDescriptor
                {
                    MediaType = manifest.MediaType,
                    Digest = manifest.Digest,
                    Size = manifest.Size,
                },
                Platforms =
                [
                    .. manifest.Platforms.Select(static p => new DockerImagePlatform
                    {
                        Architecture = p.Architecture,
                        Os = p.Os,
                        Variant = p.Variant,
                    }),
                ],
            };
        }
        catch (SwarmException e)
        {
            throw e.Code switch
            {
                SwarmErrorCode.InvalidArgument => EngineApiException.BadRequest("invalid reference format"),
                SwarmErrorCode.NotFound => EngineApiException.NotFound(e.Message),
                _ => EngineApiException.ServerError(e.Message),
            };
        }
    }
}

/// <summary>An image in a registry.</summary>
internal sealed record DockerDistribution
{
    public DockerDescriptor Descriptor { get; set; } = new();

    public List<DockerImagePlatform>? Platforms { get; set; }
}

/// <summary>Describes an image manifest, identified by its content digest.</summary>
internal sealed record DockerDescriptor
{
    [JsonPropertyName("mediaType")]
    public string MediaType { get; set; } = "";

    [JsonPropertyName("digest")]
    public string Digest { get; set; } = "";

    [JsonPropertyName("size")]
    public long Size { get; set; }
}

/// <summary>A platform on which an image runs.</summary>
internal sealed record DockerImagePlatform
{
    [JsonPropertyName("architecture")]
    public string Architecture { get; set; } = "";

    [JsonPropertyName("os")]
    public string Os { get; set; } = "";

    [JsonPropertyName("variant")]
    [OmitEmpty]
    public string Variant { get; set; } = "";
}
