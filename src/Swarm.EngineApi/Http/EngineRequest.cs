// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Net.Http.Headers;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Http;

/// <summary>
/// A request of a client, and its response. A route reports an error with an exception: an
/// <see cref="EngineApiException"/> with Docker's text, or the exception of a call to a manager.
/// </summary>
/// <param name="http">The HTTP request.</param>
/// <param name="version">The version of the API that the client uses.</param>
/// <param name="maxBodyBytes">The maximum size of a body that is read.</param>
internal sealed class EngineRequest(HttpContext http, Version version, int maxBodyBytes)
{
    private const int ChunkBytes = 16 * 1024;

    /// <summary>Gets the HTTP request and its response.</summary>
    public HttpContext Http => http;

    /// <summary>Gets the version of the API that the client uses.</summary>
    public Version Version => version;

    /// <summary>Gets the token that is cancelled when the client disconnects.</summary>
    public CancellationToken Aborted => http.RequestAborted;

    /// <summary>
    /// Gets whether the client accepts an earlier state while the managers have no leader. HTTP has a directive for this. If it limits the
    /// age, the client gets only the current state. The variable DOCKER_CUSTOM_HEADERS adds the directive to the requests of the
    /// <c>docker</c> command.
    /// </summary>
    public bool AcceptsEarlierState =>
        HttpMethods.IsGet(http.Request.Method) && http.Request.GetTypedHeaders().CacheControl is { MaxStale: true, MaxStaleLimit: null };

    /// <summary>Gets whether the response contains an earlier state, because the managers have no leader.</summary>
    public bool HasEarlierState => http.Response.Headers.Warning.Count > 0;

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
        return text.Length > 0
            && (
                GoText.TryParseBool(text, out bool value, out string error)
                    ? value
                    : throw EngineApiException.BadRequest($"invalid value for {name}: {text}: {error}")
            );
    }

    /// <summary>Gets the version of the object that the client read before its update.</summary>
    /// <param name="kind">The kind of the object as in Docker's error text, for example <c>service</c>.</param>
    /// <exception cref="EngineApiException">The query contains no valid version.</exception>
    public ulong ObjectVersion(string kind) =>
        GoText.TryParseUnsigned(Query("version"), out ulong value, out string error)
            ? value
            : throw EngineApiException.BadRequest(
                kind is "secret" or "config" ? $"invalid {kind} version" : $"invalid {kind} version '{Query("version")}': {error}"
            );

    /// <summary>Gets the filters of a list request.</summary>
    /// <exception cref="EngineApiException">The filters are not valid, or contain another key.</exception>
    public Filters ReadFilters(params ReadOnlySpan<string> keys) => Filters.Parse(Query("filters")).Accept(keys);

    /// <summary>Reads the body as an object that can be changed.</summary>
    /// <returns>The object. Null if the body is no valid object. Then the engine reports the error.</returns>
    /// <exception cref="EngineApiException">The body is too large.</exception>
    public async Task<JsonObject?> TryReadObjectAsync()
    {
        byte[] body = await ReadBodyAsync();
        try
        {
            return body.Length == 0
                ? null
                : JsonNode.Parse(
                    body,
                    new JsonNodeOptions { PropertyNameCaseInsensitive = true },
                    new JsonDocumentOptions { AllowDuplicateProperties = false }
                ) as JsonObject;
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
        http.Request.Body = new MemoryStream(text, writable: false);
        http.Request.ContentLength = text.Length;
    }

    /// <summary>Reads the JSON body.</summary>
    /// <typeparam name="T">The type of the message.</typeparam>
    /// <returns>The message. A new one if there is no body.</returns>
    /// <exception cref="EngineApiException">The body is not valid, or it is too large.</exception>
    public async Task<T> ReadAsync<T>()
        where T : class, new()
    {
        byte[] body = await ReadBodyAsync();
        return body.Length == 0 ? new T() : EngineJson.Read<T>(body);
    }

    /// <summary>Sends a response with a JSON body.</summary>
    /// <typeparam name="T">The type of the message. For lists, use <see cref="List{T}"/>.</typeparam>
    public Task WriteAsync<T>(T message, int status = StatusCodes.Status200OK) =>
        WriteAsync(EngineJson.Write(message), EngineJson.ContentType, status);

    /// <summary>Sends a JSON value that has no message, for example a changed response of an engine.</summary>
    public Task WriteJsonAsync(JsonNode value) => WriteAsync(JsonFields.Write(value), EngineJson.ContentType);

    /// <summary>Sends a response with a body.</summary>
    public async Task WriteAsync(ReadOnlyMemory<byte> body, string contentType, int status = StatusCodes.Status200OK)
    {
        HttpResponse response = http.Response;
        response.StatusCode = status;
        response.ContentType = contentType;
        response.ContentLength = body.Length;
        await response.Body.WriteAsync(body, Aborted);
    }

    /// <summary>Marks the response as an earlier state, with the headers of HTTP caches.</summary>
    public void MarkEarlierState(TimeSpan age)
    {
        http.Response.Headers.Age = Math.Max(0, (long)age.TotalSeconds).ToString(CultureInfo.InvariantCulture);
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

    /// <summary>Reads the body. After that, the request still contains it, so that it can be forwarded.</summary>
    /// <returns>The body. Empty if there is none.</returns>
    /// <exception cref="EngineApiException">The body is not JSON, or it is too large.</exception>
    public async Task<byte[]> ReadBodyAsync()
    {
        HttpRequest request = http.Request;
        if (!(http.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody ?? request.ContentLength != 0))
        {
            return [];
        }

        CheckContentType(request.ContentType ?? "");
        if (request.ContentLength > maxBodyBytes)
        {
            throw TooLarge();
        }

        using var body = new MemoryStream();
        byte[] chunk = new byte[ChunkBytes];
        while (await request.Body.ReadAsync(chunk, http.RequestAborted) is > 0 and var length)
        {
            if (body.Length + length > maxBodyBytes)
            {
                throw TooLarge();
            }

            body.Write(chunk, 0, length);
        }

        byte[] complete = body.ToArray();
        request.Body = new MemoryStream(complete, writable: false);
        return complete;
    }

    private static void CheckContentType(string text)
    {
        if (!MediaTypeHeaderValue.TryParse(text, out MediaTypeHeaderValue? type))
        {
            throw EngineApiException.BadRequest(
                text.Length == 0 ? "malformed Content-Type header (): mime: no media type" : $"malformed Content-Type header ({text})"
            );
        }

        if (!type.MediaType.Equals(EngineJson.ContentType, StringComparison.OrdinalIgnoreCase))
        {
            throw EngineApiException.BadRequest($"unsupported Content-Type header ({text}): must be '{EngineJson.ContentType}'");
        }
    }

    private EngineApiException TooLarge() =>
        new(StatusCodes.Status413PayloadTooLarge, $"the request body is too large: the maximum is {maxBodyBytes} bytes");
}
