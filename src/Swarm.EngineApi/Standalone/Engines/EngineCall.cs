// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>A request to an engine.</summary>
/// <param name="Method">The method.</param>
/// <param name="Path">The path and query without a version.</param>
internal sealed record EngineCall(HttpMethod Method, string Path)
{
    /// <summary>Gets the body. Null if there is none.</summary>
    public HttpContent? Content { get; init; }

    /// <summary>Gets the version of the API that the client uses. Null: the newest that the engine supports.</summary>
    public ApiVersion? Version { get; init; }

    /// <summary>Gets the credentials for a registry, as the client sent them. Empty if there are none.</summary>
    public string RegistryCredentials { get; init; } = "";

    /// <summary>Creates a GET request with the newest version.</summary>
    public static EngineCall Get(string path) => new(HttpMethod.Get, path);

    /// <summary>Creates a body with JSON.</summary>
    public static HttpContent CreateJson(JsonNode json)
    {
        var content = new ReadOnlyMemoryContent(JsonFields.Write(json));
        content.Headers.ContentType = new MediaTypeHeaderValue(EngineJson.ContentType);
        return content;
    }

    /// <summary>Escapes the name of an object for a path. Names of images contain slashes.</summary>
    public static string Escape(string name) => string.Join('/', name.Split('/').Select(Uri.EscapeDataString));
}
