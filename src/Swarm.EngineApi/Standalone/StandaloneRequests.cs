// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone;

/// <summary>Helpers for parsing requests to a standalone cluster.</summary>
internal static class StandaloneRequests
{
    /// <summary>A catch-all route pattern, needed because object references such as <c>node-1/web</c> contain slashes.</summary>
    public const string AnyPath = "{**path}";

    /// <summary>Splits a catch-all path such as <c>node-1/web/logs</c> into an object reference and an action.</summary>
    public static (string Reference, string Action) SplitPath(this EngineRequest request)
    {
        const string WebSocket = "/attach/ws";
        string path = request.GetReference();
        int end = path.EndsWith(WebSocket, StringComparison.Ordinal) ? path.Length - WebSocket.Length : path.LastIndexOf('/');
        return end < 0 ? (path, "") : (path[..end], path[(end + 1)..]);
    }

    /// <summary>Gets the entire catch-all path as an object reference.</summary>
    public static string GetReference(this EngineRequest request) =>
        request.Path("path").Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);

    /// <summary>Splits a reference such as <c>node-1/web</c> into engine and object names.</summary>
    /// <returns>The two names. The engine name is empty for an unqualified reference.</returns>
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
