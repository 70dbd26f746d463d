// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>A thread-safe client for the requests that the cluster itself makes to an engine.</summary>
internal sealed class EngineClient(EngineLink link, TimeProvider time)
{
    private const string CredentialsHeader = "X-Registry-Auth";

    /// <summary>Gets or sets the latest API version that the engine supports.</summary>
    public Version Version { get; set; } = ApiVersions.Oldest;

    /// <summary>Sends a request and buffers the response.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout, or <see cref="Timeout.InfiniteTimeSpan"/> to rely on <see cref="EngineTimeouts"/>.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public Task<EngineReply> SendAsync(EngineCall call, TimeSpan limit, CancellationToken cancellationToken) =>
        LimitAsync(
            async token =>
            {
                using HttpResponseMessage response = await StartAsync(call, token);
                byte[] body = await response.Content.ReadAsByteArrayAsync(token);
                return new EngineReply((int)response.StatusCode, response.Content.Headers.ContentType?.ToString() ?? "", body);
            },
            limit,
            cancellationToken
        );

    /// <summary>Sends a request without buffering the response, which may be large or unbounded.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout for receiving the response headers.</param>
    /// <param name="cancellationToken">Cancels the request. Does not apply to reading the response body.</param>
    /// <returns>The response, which the caller must dispose.</returns>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public Task<HttpResponseMessage> OpenAsync(EngineCall call, TimeSpan limit, CancellationToken cancellationToken) =>
        LimitAsync(token => StartAsync(call, token), limit, cancellationToken);

    /// <summary>Sends a request to a streaming endpoint.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout for receiving the response headers or, on failure, the entire error response.</param>
    /// <param name="cancellationToken">Cancels the request. Does not apply to reading the returned stream.</param>
    /// <returns>The response stream, which the caller must dispose.</returns>
    /// <exception cref="EngineApiException">The engine did not respond or returned an error.</exception>
    public Task<Stream> OpenStreamAsync(EngineCall call, TimeSpan limit, CancellationToken cancellationToken) =>
        LimitAsync(
            async token =>
            {
                HttpResponseMessage response = await StartAsync(call, token);
                if (response.IsSuccessStatusCode)
                {
                    // The stream owns the connection.
                    return await response.Content.ReadAsStreamAsync(token);
                }

                using (response)
                {
                    throw new EngineReply((int)response.StatusCode, "", await response.Content.ReadAsByteArrayAsync(token)).CreateError();
                }
            },
            limit,
            cancellationToken
        );

    private Task<HttpResponseMessage> StartAsync(EngineCall call, CancellationToken cancellationToken)
    {
        Version version = call.Version is { } requested && requested < Version ? requested : Version;

        // Don't dispose the message: the engine may respond before it has read the whole request body.
        var message = new HttpRequestMessage(call.Method, EngineTransformer.GetPrefix(version) + call.Path) { Content = call.Content };
        if (call.RegistryCredentials.Length > 0)
        {
            message.Headers.TryAddWithoutValidation(CredentialsHeader, call.RegistryCredentials);
        }

        return link.SendAsync(message, cancellationToken);
    }

    private async Task<T> LimitAsync<T>(Func<CancellationToken, Task<T>> send, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var clock = new CancellationTokenSource(limit, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, clock.Token);
        try
        {
            return await send(both.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw EngineApiException.Unavailable($"no response within {limit.TotalSeconds:0} s");
        }
        catch (Exception e) when (EngineLink.IsConnectionError(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw link.CreateError(e);
        }
    }
}

/// <summary>A request to an engine.</summary>
/// <param name="Path">The path and query, without the version prefix.</param>
internal sealed record EngineCall(HttpMethod Method, string Path)
{
    /// <summary>Gets the request body, or null if there is none.</summary>
    public HttpContent? Content { get; init; }

    /// <summary>Gets the client's API version, or null to use the latest that the engine supports.</summary>
    public Version? Version { get; init; }

    /// <summary>Gets the registry credentials as sent by the client, or an empty string.</summary>
    public string RegistryCredentials { get; init; } = "";

    /// <summary>Creates a GET request that uses the latest API version.</summary>
    public static EngineCall Get(string path) => new(HttpMethod.Get, path);

    /// <summary>Creates a JSON request body.</summary>
    public static HttpContent CreateJson(JsonNode json)
    {
        var content = new ReadOnlyMemoryContent(JsonFields.Write(json));
        content.Headers.ContentType = new MediaTypeHeaderValue(EngineJson.ContentType);
        return content;
    }

    /// <summary>Escapes an object name for use in a path, preserving the slashes in image names.</summary>
    public static string Escape(string name) => string.Join('/', name.Split('/').Select(Uri.EscapeDataString));
}

/// <summary>A buffered engine response.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="ContentType">The content type, or an empty string if there is none.</param>
internal sealed record EngineReply(int Status, string ContentType, ReadOnlyMemory<byte> Body)
{
    /// <summary>Gets whether the request succeeded.</summary>
    public bool IsSuccess => Status is >= 200 and < 400;

    /// <summary>Gets whether the requested object was not found.</summary>
    public bool IsNotFound => Status == StatusCodes.Status404NotFound;

    /// <summary>Gets the body of a successful response.</summary>
    /// <exception cref="EngineApiException">The engine returned an error, which is passed on to the client.</exception>
    public JsonNode GetResult() => IsSuccess && JsonFields.Parse(Body.Span) is { } json ? json : throw CreateError();

    /// <summary>Creates an exception from the engine's error message.</summary>
    public EngineApiException CreateError() =>
        new(
            IsSuccess ? StatusCodes.Status502BadGateway : Status,
            JsonFields.Parse(Body.Span).GetText("message") is { Length: > 0 } text ? text : $"the Docker Engine returned status {Status}"
        );

    /// <summary>Sends the response to the client.</summary>
    public Task SendToAsync(EngineRequest request) =>
        Body.IsEmpty ? request.WriteEmptyAsync(Status) : request.WriteAsync(Body, ContentType, Status);
}
