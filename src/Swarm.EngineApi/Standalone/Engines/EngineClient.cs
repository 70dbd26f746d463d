// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>Sends requests of the cluster itself to one engine. Thread-safe.</summary>
internal sealed class EngineClient(EngineLink link, TimeProvider time)
{
    private const string CredentialsHeader = "X-Registry-Auth";

    /// <summary>Gets or sets the newest version of the API that the engine supports.</summary>
    public Version Version { get; set; } = ApiVersions.Oldest;

    /// <summary>Sends a request, and reads the complete response.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout. <see cref="Timeout.InfiniteTimeSpan"/> for work that can take any time.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="EngineApiException">The engine does not respond.</exception>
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

    /// <summary>Starts a request whose response has no end, or can be large.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout for the headers of the response.</param>
    /// <param name="cancellationToken">Cancels the start of the request, but not the response.</param>
    /// <returns>The response. The caller disposes it.</returns>
    /// <exception cref="EngineApiException">The engine does not respond.</exception>
    public Task<HttpResponseMessage> OpenAsync(EngineCall call, TimeSpan limit, CancellationToken cancellationToken) =>
        LimitAsync(token => StartAsync(call, token), limit, cancellationToken);

    /// <summary>Starts a request whose successful response has no end.</summary>
    /// <param name="call">The request.</param>
    /// <param name="limit">The timeout for the headers of the response, and for a complete error response.</param>
    /// <param name="cancellationToken">Cancels the start of the request, but not the response.</param>
    /// <returns>The body. The caller disposes it.</returns>
    /// <exception cref="EngineApiException">The engine does not respond, or it returned an error.</exception>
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

        // The message is not disposed, because the engine can respond before it has read the complete body.
        var message = new HttpRequestMessage(call.Method, EngineTransformer.GetPrefix(version) + call.Path) { Content = call.Content };
        if (call.RegistryCredentials.Length > 0)
        {
            message.Headers.TryAddWithoutValidation(CredentialsHeader, call.RegistryCredentials);
        }

        return link.Client.SendAsync(message, cancellationToken);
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
/// <param name="Path">The path and query without a version.</param>
internal sealed record EngineCall(HttpMethod Method, string Path)
{
    /// <summary>Gets the body. Null if there is none.</summary>
    public HttpContent? Content { get; init; }

    /// <summary>Gets the version of the API that the client uses. Null: the newest that the engine supports.</summary>
    public Version? Version { get; init; }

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

/// <summary>The complete response of an engine.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="ContentType">The type of the body. Empty if there is none.</param>
internal sealed record EngineReply(int Status, string ContentType, ReadOnlyMemory<byte> Body)
{
    /// <summary>Gets whether the engine did what the request says.</summary>
    public bool IsSuccess => Status is >= 200 and < 400;

    /// <summary>Gets whether the engine does not have the object of the request.</summary>
    public bool IsNotFound => Status == StatusCodes.Status404NotFound;

    /// <summary>Gets the body of a successful response.</summary>
    /// <exception cref="EngineApiException">The engine returned an error. The client gets the same error.</exception>
    public JsonNode GetResult() => IsSuccess && JsonFields.Parse(Body.Span) is { } json ? json : throw CreateError();

    /// <summary>Creates the error with the text of the engine.</summary>
    public EngineApiException CreateError() =>
        new(
            IsSuccess ? StatusCodes.Status502BadGateway : Status,
            JsonFields.Parse(Body.Span).GetText("message") is { Length: > 0 } text
                ? text
                : $"the Docker Engine returned the status {Status}"
        );

    /// <summary>Sends the response to the client.</summary>
    public Task SendToAsync(EngineRequest request) =>
        Body.IsEmpty ? request.WriteEmptyAsync(Status) : request.WriteAsync(Body, ContentType, Status);
}
