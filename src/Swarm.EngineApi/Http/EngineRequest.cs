// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Api;
using Swarm.Client;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Json;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Http;

/// <summary>
/// A request of a client, with everything that a route needs. A route reports an error with an exception: an
/// <see cref="EngineApiException"/> with Docker's text, or the exception of a call to a manager.
/// </summary>
/// <param name="http">The HTTP request.</param>
/// <param name="version">The version of the API that the client uses.</param>
internal sealed class EngineRequest(HttpContext http, ApiVersion version)
{
    /// <summary>Gets the HTTP request and its response.</summary>
    public HttpContext Http => http;

    /// <summary>Gets the version of the API that the client uses.</summary>
    public ApiVersion Version => version;

    /// <summary>Gets the token that is cancelled when the client disconnects.</summary>
    public CancellationToken Aborted => http.RequestAborted;

    /// <summary>Gets the node of this program.</summary>
    public ClusterAccess Node => Get<ClusterAccess>();

    /// <summary>Gets a client for the cluster.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmClient Client => AcceptsEarlierState ? Node.Client.AcceptEarlierState(MarkEarlierState) : Node.Client;

    /// <summary>Gets the control API of the cluster, for calls that need the exact request.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public Control.ControlClient Control => Node.Control;

    /// <summary>
    /// Gets whether the client accepts an earlier state while the managers have no leader. HTTP has a directive for this. If it limits the
    /// age, the client gets only the current state. The variable DOCKER_CUSTOM_HEADERS adds the directive to the requests of the
    /// <c>docker</c> command.
    /// </summary>
    private bool AcceptsEarlierState => HttpMethods.IsGet(http.Request.Method)
        && http.Request.GetTypedHeaders().CacheControl is { MaxStale: true, MaxStaleLimit: null };

    /// <summary>Gets whether the response contains an earlier state, because the managers have no leader.</summary>
    public bool HasEarlierState => http.Response.Headers.Warning.Count > 0;

    /// <summary>
    /// Reads the state of the cluster. It includes all changes that a manager acknowledged before, except if the client accepts an earlier
    /// state.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public async Task<StoreView> ReadStateAsync()
    {
        SwarmManager manager = Node.Manager;
        if (AcceptsEarlierState)
        {
            // This call waits for an election. If there is still no leader, it marks the response, or fails if this manager has no state.
            await Client.Clusters.ListAsync(cancellationToken: Aborted);
        }

        return HasEarlierState ? manager.Writer.Committed : await manager.ReadAsync(Aborted);
    }

    /// <summary>Gets the Docker Engine of the node.</summary>
    public INodeEngine Engine => Get<INodeEngine>();

    /// <summary>Gets whether the node has an engine. The engine can still be stopped.</summary>
    public bool HasEngine => Get<IOptions<DockerEngineApiOptions>>().Value.Engine is not null;

    /// <summary>Gets a service of the host program.</summary>
    /// <typeparam name="T">The type of the service.</typeparam>
    public T Get<T>()
        where T : notnull => http.RequestServices.GetRequiredService<T>();

    /// <summary>Lets the node's engine respond about an object that the cluster does not have.</summary>
    /// <param name="kind">The kind of the object as in Docker's error text, for example <c>network</c>.</param>
    /// <param name="reference">The id or name from the client.</param>
    /// <exception cref="EngineApiException">The node has no engine, so the object does not exist.</exception>
    public Task ForwardAsync(string kind, string reference) =>
        HasEngine ? Engine.ForwardAsync(this) : throw EngineApiException.NotFound(kind, reference);

    /// <summary>Gets a part of the path, for example the id of a service.</summary>
    /// <param name="name">The name of the part in the pattern of the route.</param>
    public string Path(string name) => http.GetRouteValue(name) as string ?? "";

    /// <summary>Gets a value of the query. Empty if there is none.</summary>
    public string Query(string name) => http.Request.Query[name] is [{ } first, ..] ? first : "";

    /// <summary>Gets a boolean of the query. Each text is true, except an empty text, 0, no, false and none.</summary>
    public bool Flag(string name) => Query(name).Trim().ToUpperInvariant() is not ("" or "0" or "NO" or "FALSE" or "NONE");

    /// <summary>Gets a boolean of the query. False if there is none.</summary>
    /// <exception cref="EngineApiException">The value is not a boolean.</exception>
    public bool StrictFlag(string name)
    {
        string text = Query(name);
        return text.Length > 0 && (GoText.TryParseBool(text, out bool value, out string error)
            ? value
            : throw EngineApiException.BadRequest($"invalid value for {name}: {text}: {error}"));
    }

    /// <summary>Gets the version of the object that the client read before its update.</summary>
    /// <param name="kind">The kind of the object as in Docker's error text, for example <c>service</c>.</param>
    /// <exception cref="EngineApiException">The query contains no valid version.</exception>
    public ulong ObjectVersion(string kind) => GoText.TryParseUnsigned(Query("version"), out ulong value, out string error)
        ? value
        : throw EngineApiException.BadRequest(
            kind is "secret" or "config" ? $"invalid {kind} version" : $"invalid {kind} version '{Query("version")}': {error}");

    /// <summary>Gets the filters of a list request.</summary>
    /// <param name="keys">The keys that the list accepts.</param>
    /// <exception cref="EngineApiException">The filters are not valid, or contain another key.</exception>
    public Filters ReadFilters(params ReadOnlySpan<string> keys) => Filters.Parse(Query("filters")).Accept(keys);

    /// <summary>Reads the body as an object that can be changed.</summary>
    /// <returns>The object. Null if the body is no valid object. Then the engine reports the error.</returns>
    /// <exception cref="EngineApiException">The body is too large.</exception>
    public async Task<JsonObject?> TryReadObjectAsync()
    {
        byte[] body = await JsonBody.ReadAsync(http, Get<IOptions<DockerEngineApiOptions>>().Value.MaxBodyBytes);
        try
        {
            return body.Length == 0 ? null : JsonNode.Parse(
                body, new JsonNodeOptions { PropertyNameCaseInsensitive = true }, new JsonDocumentOptions { AllowDuplicateProperties = false }) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Replaces the body before the request is forwarded.</summary>
    public void SetBody(JsonObject body)
    {
        byte[] text = Encoding.UTF8.GetBytes(body.ToJsonString());
        (http.Request.Body, http.Request.ContentLength) = (new MemoryStream(text, writable: false), text.Length);
    }

    /// <summary>Reads the JSON body.</summary>
    /// <typeparam name="T">The type of the message.</typeparam>
    /// <returns>The message. A new one if there is no body.</returns>
    /// <exception cref="EngineApiException">The body is not valid, or it is too large.</exception>
    public async Task<T> ReadAsync<T>()
        where T : class, new()
    {
        byte[] body = await JsonBody.ReadAsync(http, Get<IOptions<DockerEngineApiOptions>>().Value.MaxBodyBytes);
        return body.Length == 0 ? new T() : EngineJson.Read<T>(body);
    }

    /// <summary>Sends a response with a JSON body.</summary>
    /// <typeparam name="T">The type of the message. For lists, use <see cref="List{T}"/>.</typeparam>
    /// <param name="message">The message.</param>
    /// <param name="status">The HTTP status.</param>
    public Task WriteAsync<T>(T message, int status = StatusCodes.Status200OK) =>
        WriteAsync(EngineJson.Write(message), EngineJson.ContentType, status);

    /// <summary>Sends a response with a body.</summary>
    /// <param name="body">The bytes of the body.</param>
    /// <param name="contentType">The type of the body.</param>
    /// <param name="status">The HTTP status.</param>
    public async Task WriteAsync(ReadOnlyMemory<byte> body, string contentType, int status = StatusCodes.Status200OK)
    {
        HttpResponse response = http.Response;
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, contentType, body.Length);
        await response.Body.WriteAsync(body, Aborted);
    }

    // These are the headers of HTTP caches.
    private void MarkEarlierState(DateTimeOffset noLeaderSince)
    {
        long seconds = Math.Max(0, (long)(Get<TimeProvider>().GetUtcNow() - noLeaderSince).TotalSeconds);
        http.Response.Headers.Age = seconds.ToString(CultureInfo.InvariantCulture);
        http.Response.Headers.Warning = "110 - \"The managers have no leader, so this is an earlier state\"";
    }

    /// <summary>Sends a response without a body.</summary>
    /// <param name="status">The HTTP status. Docker uses 204 only when it removes secrets, configs, networks and volumes.</param>
    public Task WriteEmptyAsync(int status = StatusCodes.Status200OK)
    {
        http.Response.StatusCode = status;
        http.Response.ContentLength = status == StatusCodes.Status204NoContent ? null : 0;
        return Task.CompletedTask;
    }
}
