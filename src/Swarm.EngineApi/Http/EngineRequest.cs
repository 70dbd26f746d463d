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
/// Wraps an Engine API request and its response. Routes report errors by throwing an <see cref="EngineApiException"/> with Docker's
/// message, or by letting a manager call's exception propagate.
/// </summary>
/// <param name="http">The HTTP request.</param>
/// <param name="version">The client's API version.</param>
/// <param name="maxBodyBytes">The maximum body size to read, in bytes.</param>
internal sealed class EngineRequest(HttpContext http, Version version, int maxBodyBytes)
{
    private const int ChunkBytes = 16 * 1024;

    /// <summary>Gets the HTTP context.</summary>
    public HttpContext Http => http;

    /// <summary>Gets the client's API version.</summary>
    public Version Version => version;

    /// <summary>Gets a token that is canceled when the client disconnects.</summary>
    public CancellationToken Aborted => http.RequestAborted;

    /// <summary>
    /// Gets whether the client accepts stale reads when there is no leader. Clients opt in by sending <c>Cache-Control: max-stale</c>
    /// without an age limit; with the <c>docker</c> CLI, use DOCKER_CUSTOM_HEADERS.
    /// </summary>
    public bool AcceptsStaleReads =>
        HttpMethods.IsGet(http.Request.Method) && http.Request.GetTypedHeaders().CacheControl is { MaxStale: true, MaxStaleLimit: null };

    /// <summary>Gets whether the response is marked as stale because there is no leader.</summary>
    public bool IsResponseStale => http.Response.Headers.Warning.Count > 0;

    /// <summary>Gets a route value, such as a service ID.</summary>
    /// <param name="name">The route parameter name.</param>
    public string Path(string name) => http.GetRouteValue(name) as string ?? "";

    /// <summary>Gets a query parameter, or an empty string if it is missing.</summary>
    public string Query(string name) => http.Request.Query[name] is [{ } first, ..] ? first : "";

    /// <summary>Gets a Boolean query parameter. Any non-empty value other than 0, no, false or none counts as true.</summary>
    public bool Flag(string name) => Query(name).Trim().ToUpperInvariant() is not ("" or "0" or "NO" or "FALSE" or "NONE");

    /// <summary>Gets a strictly parsed Boolean query parameter, or false if it is missing.</summary>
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

    /// <summary>Gets the object version that the client's update is based on.</summary>
    /// <param name="kind">The object kind to use in the error message, such as <c>service</c>.</param>
    /// <exception cref="EngineApiException">The version parameter is missing or invalid.</exception>
    public ulong ObjectVersion(string kind) =>
        GoText.TryParseUnsigned(Query("version"), out ulong value, out string error)
            ? value
            : throw EngineApiException.BadRequest(
                kind is "secret" or "config" ? $"invalid {kind} version" : $"invalid {kind} version '{Query("version")}': {error}"
            );

    /// <summary>Gets the filters of a list request.</summary>
    /// <exception cref="EngineApiException">The filters are malformed or contain an unsupported key.</exception>
    public Filters ReadFilters(params ReadOnlySpan<string> keys) => Filters.Parse(Query("filters")).Accept(keys);

    /// <summary>Reads the body as a mutable JSON object.</summary>
    /// <returns>The object, or null if the body is not a valid JSON object, which is left for the engine to report.</returns>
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
    /// <typeparam name="T">The message type.</typeparam>
    /// <returns>The message, or a default instance if there is no body.</returns>
    /// <exception cref="EngineApiException">The body is invalid or too large.</exception>
    public async Task<T> ReadAsync<T>()
        where T : class, new()
    {
        byte[] body = await ReadBodyAsync();
        return body.Length == 0 ? new T() : EngineJson.Read<T>(body);
    }

    /// <summary>Sends a response with a JSON body.</summary>
    /// <typeparam name="T">The message type. For lists, use <see cref="List{T}"/>.</typeparam>
    public Task WriteAsync<T>(T message, int status = StatusCodes.Status200OK) =>
        WriteAsync(EngineJson.Write(message), EngineJson.ContentType, status);

    /// <summary>Sends untyped JSON, such as a modified engine response.</summary>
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

    /// <summary>Marks the response as stale using the <c>Age</c> and <c>Warning</c> headers.</summary>
    public void MarkResponseStale(TimeSpan age)
    {
        http.Response.Headers.Age = Math.Max(0, (long)age.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        http.Response.Headers.Warning = "110 - \"Response is stale: the cluster has no leader\"";
    }

    /// <summary>Sends a response without a body.</summary>
    /// <param name="status">The HTTP status. Docker uses 204 only when it removes secrets, configs, networks and volumes.</param>
    public Task WriteEmptyAsync(int status = StatusCodes.Status200OK)
    {
        http.Response.StatusCode = status;
        http.Response.ContentLength = status == StatusCodes.Status204NoContent ? null : 0;
        return Task.CompletedTask;
    }

    /// <summary>Reads and buffers the body so that the request can still be forwarded.</summary>
    /// <returns>The body, or an empty array if there is none.</returns>
    /// <exception cref="EngineApiException">The content type is not JSON, or the body is too large.</exception>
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
