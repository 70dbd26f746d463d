// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Forwarding;

/// <summary>Handles Docker Engine requests on a node that has no engine.</summary>
/// <param name="problem">The error message to return to clients.</param>
internal sealed class NoEngine(string problem) : INodeEngine
{
    /// <summary>The error message used when no engine is configured.</summary>
    public const string NotConfigured =
        "This node has no Docker Engine, so only swarm commands are available. Start an engine and set its address with "
        + "DockerEngineApiOptions.Engine.";

    // The first segments of the paths that require an engine.
    private static readonly string[] EnginePaths =
    [
        "auth",
        "build",
        "commit",
        "containers",
        "distribution",
        "exec",
        "grpc",
        "images",
        "networks",
        "plugins",
        "session",
        "system",
        "volumes",
    ];

    public bool IsConfigured => false;

    public bool Exists => false;

    public Task ForwardAsync(EngineRequest request)
    {
        string[] path = EngineTransformer.GetPath(request.Http).Value?.Split('/', StringSplitOptions.RemoveEmptyEntries) ?? [];
        if (path is not [var first, ..] || !EnginePaths.Contains(first))
        {
            throw EngineApiException.NoRoute();
        }

        throw HttpMethods.IsGet(request.Http.Request.Method) ? FindError(path) : EngineApiException.Unavailable(problem);
    }

    public Task<JsonDocument?> GetAsync(string path, CancellationToken cancellationToken) => Task.FromResult<JsonDocument?>(null);

    public Task<string?> FindProblemAsync(CancellationToken cancellationToken) => Task.FromResult<string?>(problem);

    // 'docker inspect NAME' tries containers, images and so on before services, and moves on only after a 404.
    private EngineApiException FindError(string[] path) =>
        path switch
        {
            ["containers", var name, "json"] => EngineApiException.NotFound($"No such container: {name}"),
            ["images", _, .., "json"] => EngineApiException.NotFound($"No such image: {AddTag(string.Join('/', path[1..^1]))}"),
            ["plugins", _, .., "json"] => EngineApiException.NotFound($"plugin \"{string.Join('/', path[1..^1])}\" not found"),
            ["networks", var name] => EngineApiException.NotFound("network", name),
            ["volumes", var name] => EngineApiException.NotFound("volume", name),
            _ => EngineApiException.Unavailable(problem),
        };

    private static string AddTag(string image) =>
        image[(image.LastIndexOf('/') + 1)..].Contains(':', StringComparison.Ordinal) ? image : image + ":latest";
}
