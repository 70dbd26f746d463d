// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.Runtime.Docker.Internal;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.EngineApi.Forwarding;

/// <summary>Forwards container, image and other non-cluster requests to a Docker Engine. Thread-safe.</summary>
/// <param name="connector">Opens connections to the engine.</param>
/// <param name="forwarder">Forwards non-upgrade requests.</param>
/// <param name="time">The clock for timeouts.</param>
internal sealed class DockerEngine(DockerEngineConnector connector, IHttpForwarder forwarder, TimeProvider time) : INodeEngine, IDisposable
{
    private static readonly ForwarderRequestConfig Config = new()
    {
        // The client applies EngineTimeouts, which do not count the time spent waiting for our own caller.
        ActivityTimeout = Timeout.InfiniteTimeSpan,
        Version = HttpVersion.Version11,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    private readonly EngineLink _link = new(connector, time);

    public bool Exists => _link.Exists;

    public async Task ForwardAsync(EngineRequest request)
    {
        HttpContext http = request.Http;
        Version newest;
        try
        {
            newest = await _link.CheckAsync(request.Aborted);
        }
        catch (EngineApiException e) when (!_link.Exists)
        {
            await new NoEngine(e.Message).ForwardAsync(request);
            return;
        }

        // The client may request a newer API version than the engine supports.
        string prefix = EngineTransformer.GetPrefix(request.Version < newest ? request.Version : newest);
        LongRunningRequest.RemoveLimits(http);
        using CancellationTokenSource stop = LongRunningRequest.CreateCancellationSource(http);
        if (http.Request.Headers.Upgrade.Count > 0)
        {
            await UpgradeForwarder.ForwardAsync(http, _link, prefix, stop.Token);
            return;
        }

        ForwarderError error = await forwarder.SendAsync(http, prefix, _link.Client, Config, EngineTransformer.Instance, stop.Token);

        // If the response had already started, the forwarder has closed the connection.
        if (error != ForwarderError.None && !http.Response.HasStarted)
        {
            Exception cause = http.Features.Get<IForwarderErrorFeature>()?.Exception ?? new IOException(error.ToString());
            throw error == ForwarderError.RequestBodyClient
                ? EngineApiException.BadRequest($"the request body is incomplete: {cause.GetBaseException().Message}")
                : _link.CreateError(cause);
        }
    }

    public Task<JsonDocument?> GetAsync(string path, CancellationToken cancellationToken) =>
        GetAsync(path, ApiVersions.Newest, cancellationToken);

    public async Task<JsonDocument?> GetAsync(string path, Version version, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(EngineLink.ResponseTimeout, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            return await ReadAsync(path, version, both.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    public async Task<JsonDocument?> ReadAsync(string path, Version version, CancellationToken cancellationToken)
    {
        try
        {
            await using Stream? body = await OpenAsync(path, version, cancellationToken);
            return body is null ? null : await JsonDocument.ParseAsync(body, cancellationToken: cancellationToken);
        }
        catch (Exception e) when (e is JsonException || EngineLink.IsConnectionError(e))
        {
            return null;
        }
    }

    public async Task<JsonDocument?> PostAsync(string path, string? body, CancellationToken cancellationToken)
    {
        Version newest;
        try
        {
            newest = await _link.CheckAsync(cancellationToken);
        }
        catch (EngineApiException)
        {
            return null;
        }

        using var message = new HttpRequestMessage(HttpMethod.Post, EngineTransformer.GetPrefix(newest) + path)
        {
            Content = body is null ? null : new StringContent(body, Encoding.UTF8, EngineJson.ContentType),
        };
        try
        {
            using HttpResponseMessage response = await _link.SendAsync(message, cancellationToken);
            byte[] json = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            if (!response.IsSuccessStatusCode)
            {
                int status = (int)response.StatusCode;
                string reason = JsonFields.Parse(json).GetText("message");
                throw new EngineApiException(status, reason.Length > 0 ? reason : $"the Docker Engine returned status {status}");
            }

            return json.Length == 0 ? JsonDocument.Parse("{}") : JsonDocument.Parse(json);
        }
        catch (Exception e) when (e is JsonException || EngineLink.IsConnectionError(e))
        {
            throw _link.CreateError(e);
        }
    }

    public async Task<bool> IsMissingAsync(string path, CancellationToken cancellationToken)
    {
        using HttpResponseMessage? response = await SendAsync(path, ApiVersions.Newest, cancellationToken);
        return response?.StatusCode == HttpStatusCode.NotFound;
    }

    public async Task<Stream?> OpenAsync(string path, Version version, CancellationToken cancellationToken)
    {
        HttpResponseMessage? response = await SendAsync(path, version, cancellationToken);
        if (response?.StatusCode == HttpStatusCode.OK)
        {
            // The stream owns the connection.
            return await response.Content.ReadAsStreamAsync(cancellationToken);
        }

        response?.Dispose();
        return null;
    }

    public async Task<string?> FindProblemAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _link.CheckAsync(cancellationToken);
            return null;
        }
        catch (EngineApiException e)
        {
            return e.Message;
        }
    }

    public void Dispose() => _link.Dispose();

    // Returns null if the engine does not respond.
    private async Task<HttpResponseMessage?> SendAsync(string path, Version version, CancellationToken cancellationToken)
    {
        try
        {
            Version newest = await _link.CheckAsync(cancellationToken);
            string prefix = EngineTransformer.GetPrefix(version < newest ? version : newest);
            using var message = new HttpRequestMessage(HttpMethod.Get, prefix + path);
            return await _link.SendAsync(message, cancellationToken);
        }
        catch (Exception e) when (e is EngineApiException || EngineLink.IsConnectionError(e))
        {
            return null;
        }
    }
}
