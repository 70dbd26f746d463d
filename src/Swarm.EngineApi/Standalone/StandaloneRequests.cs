// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone;

/// <summary>Reads requests for several engines.</summary>
internal static class StandaloneRequests
{
    /// <summary>The pattern for the rest of a path. References to objects can contain slashes, as in <c>node-1/web</c>.</summary>
    public const string AnyPath = "{**path}";

    /// <summary>Splits the rest of a path into the reference to an object and the action, as in <c>node-1/web/logs</c>.</summary>
    public static (string Reference, string Action) SplitPath(this EngineRequest request)
    {
        const string WebSocket = "/attach/ws";
        string path = request.GetReference();
        int end = path.EndsWith(WebSocket, StringComparison.Ordinal) ? path.Length - WebSocket.Length : path.LastIndexOf('/');
        return end < 0 ? (path, "") : (path[..end], path[(end + 1)..]);
    }

    /// <summary>Gets the rest of a path that contains only the reference to an object.</summary>
    public static string GetReference(this EngineRequest request) =>
        request.Path("path").Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);

    /// <summary>Splits a reference such as <c>node-1/web</c> into the name of the engine and the name of the object.</summary>
    /// <returns>The name of the engine is empty if the reference contains none.</returns>
    public static (string Engine, string Name) SplitReference(string reference)
    {
        int end = reference.IndexOf('/', StringComparison.Ordinal);
        return end < 0 ? ("", reference) : (reference[..end], reference[(end + 1)..]);
    }

    /// <summary>Reads a JSON object from the body.</summary>
    /// <exception cref="EngineApiException">The body is not a JSON object, or it is too large.</exception>
    public static async Task<JsonObject> ReadObjectAsync(this EngineRequest request)
    {
        byte[] body = await request.ReadBodyAsync();
        return body.Length == 0
            ? new JsonObject()
            : JsonFields.Parse(body) as JsonObject ?? throw EngineApiException.BadRequest("invalid JSON: the body must be an object");
    }
}
