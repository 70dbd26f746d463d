// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>A Docker Engine with canned responses.</summary>
internal sealed class FixedEngine : INodeEngine
{
    /// <summary>The response to a forwarded request.</summary>
    public const string Response = "from the engine";

    /// <summary>Gets the engine's objects and lists, by path and query.</summary>
    public Dictionary<string, string> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the paths and bodies of the requests that changed the engine, in order.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>Gets or sets whether the engine is unresponsive.</summary>
    public bool IsStopped { get; set; }

    public async Task ForwardAsync(EngineRequest request)
    {
        if (IsStopped)
        {
            throw EngineApiException.Unavailable("the Docker Engine does not respond");
        }

        if (HttpMethods.IsPost(request.Http.Request.Method))
        {
            using var body = new StreamReader(request.Http.Request.Body);
            Changes.Add($"{EngineTransformer.GetPath(request.Http)} {await body.ReadToEndAsync()}");
        }

        await request.WriteAsync(Response);
    }

    public Task<JsonDocument?> PostAsync(string path, string? body, CancellationToken cancellationToken)
    {
        Changes.Add($"{path} {body}");
        return GetAsync("POST " + path.Split('?')[0], cancellationToken);
    }

    public Task<JsonDocument?> GetAsync(string path, CancellationToken cancellationToken) =>
        Task.FromResult(!IsStopped && Objects.TryGetValue(path, out string? json) ? JsonDocument.Parse(json) : null);

    public Task<bool> IsMissingAsync(string path, CancellationToken cancellationToken) =>
        Task.FromResult(!IsStopped && !Objects.ContainsKey(path));
}
