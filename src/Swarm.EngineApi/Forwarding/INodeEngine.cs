// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Forwarding;

/// <summary>The node's Docker Engine, which handles containers, images and everything else outside the cluster. Thread-safe.</summary>
internal interface INodeEngine
{
    /// <summary>Gets whether an engine is configured, whether or not it is running.</summary>
    bool IsConfigured => true;

    /// <summary>Gets whether an engine is present, even if stopped. A stopped engine usually leaves its socket in place.</summary>
    bool Exists => true;

    /// <summary>Forwards a request to the engine and relays the response.</summary>
    /// <param name="request">The request, whose body may already have been read by a route.</param>
    /// <exception cref="EngineApiException">The engine is missing or not responding.</exception>
    Task ForwardAsync(EngineRequest request);

    /// <summary>Forwards a request for an object that was not found in the cluster.</summary>
    /// <exception cref="EngineApiException">The node has no engine, so the object does not exist.</exception>
    Task ForwardAsync(EngineRequest request, string kind, string reference) =>
        IsConfigured ? ForwardAsync(request) : throw EngineApiException.NotFound(kind, reference);

    /// <summary>Fetches an object or list from the engine for merging with cluster data.</summary>
    /// <param name="path">The path and query without a version, for example <c>/networks</c>.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response, or null if the engine is missing, is unresponsive or returns an error.</returns>
    Task<JsonDocument?> GetAsync(string path, CancellationToken cancellationToken);

    /// <summary>Fetches an object or list from the engine using the client's API version.</summary>
    /// <param name="path">The path and query without a version, for example <c>/info</c>.</param>
    /// <param name="version">The client's API version.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response, or null if the engine is missing, is unresponsive or returns an error.</returns>
    Task<JsonDocument?> GetAsync(string path, Version version, CancellationToken cancellationToken) => GetAsync(path, cancellationToken);

    /// <summary>Fetches an object or list within <see cref="EngineTimeouts"/>, since computing sizes can take minutes.</summary>
    Task<JsonDocument?> ReadAsync(string path, Version version, CancellationToken cancellationToken) =>
        Task.FromResult<JsonDocument?>(null);

    /// <summary>Sends a POST request to the engine.</summary>
    /// <param name="path">The path and query without a version, for example <c>/networks/prune</c>.</param>
    /// <param name="body">The JSON body, or null for none.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response, or null if the request was not sent because the engine is missing or unresponsive.</returns>
    /// <exception cref="EngineApiException">The request failed. The engine may have acted on it, so it must not be sent again.</exception>
    Task<JsonDocument?> PostAsync(string path, string? body, CancellationToken cancellationToken) => Task.FromResult<JsonDocument?>(null);

    /// <summary>Checks whether the engine reports that an object does not exist.</summary>
    /// <param name="path">The path without a version, for example <c>/volumes/data</c>.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>True only for a 404 response, not when the engine is missing or unresponsive.</returns>
    Task<bool> IsMissingAsync(string path, CancellationToken cancellationToken) => Task.FromResult(false);

    /// <summary>Opens a long-running engine response, such as the event stream.</summary>
    /// <param name="path">The path and query without a version, for example <c>/events</c>.</param>
    /// <param name="version">The client's API version.</param>
    /// <param name="cancellationToken">Cancels the request, but not the stream.</param>
    /// <returns>The response body, or null if the engine is missing, is unresponsive or returns an error.</returns>
    Task<Stream?> OpenAsync(string path, Version version, CancellationToken cancellationToken) => Task.FromResult<Stream?>(null);

    /// <summary>Determines why the engine is currently unavailable.</summary>
    /// <returns>The reason and a suggested fix, or null if the engine is responding.</returns>
    Task<string?> FindProblemAsync(CancellationToken cancellationToken) => Task.FromResult<string?>(null);
}
