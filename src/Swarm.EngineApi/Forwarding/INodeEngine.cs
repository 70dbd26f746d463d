// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// The Docker Engine of the node. It handles containers, images, and everything else outside of the cluster. Thread-safe.
/// </summary>
internal interface INodeEngine
{
    /// <summary>Gets whether the options name an engine. The engine can still be stopped.</summary>
    bool IsConfigured => true;

    /// <summary>Gets whether this machine has an engine. A stopped engine usually still has a socket.</summary>
    bool Exists => true;

    /// <summary>Sends a request to the engine, and the response of the engine to the client.</summary>
    /// <param name="request">The request. A route may have read its body before.</param>
    /// <exception cref="EngineApiException">The node has no engine, or the engine does not respond.</exception>
    Task ForwardAsync(EngineRequest request);

    /// <summary>Lets the engine respond about an object that the cluster does not have.</summary>
    /// <exception cref="EngineApiException">The node has no engine, so the object does not exist.</exception>
    Task ForwardAsync(EngineRequest request, string kind, string reference) =>
        IsConfigured ? ForwardAsync(request) : throw EngineApiException.NotFound(kind, reference);

    /// <summary>Gets an object or list of the engine, to merge it with an object or list of the cluster.</summary>
    /// <param name="path">The path and query without a version, for example <c>/networks</c>.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response. Null if there is no engine, if it does not respond, or if it returns an error.</returns>
    Task<JsonDocument?> GetAsync(string path, CancellationToken cancellationToken);

    /// <summary>Gets an object or list of the engine in the form for a client.</summary>
    /// <param name="path">The path and query without a version, for example <c>/info</c>.</param>
    /// <param name="version">The version of the API that the client uses.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response. Null if there is no engine, if it does not respond, or if it returns an error.</returns>
    Task<JsonDocument?> GetAsync(string path, Version version, CancellationToken cancellationToken) => GetAsync(path, cancellationToken);

    /// <summary>Gets an object or list without a timeout. Engines with many files need minutes to measure volumes and containers.</summary>
    Task<JsonDocument?> ReadAsync(string path, Version version, CancellationToken cancellationToken) =>
        Task.FromResult<JsonDocument?>(null);

    /// <summary>Changes something in the engine.</summary>
    /// <param name="path">The path and query without a version, for example <c>/networks/prune</c>.</param>
    /// <param name="body">The JSON body. Null for none.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The response. Null if there is no engine, if it does not respond, or if it returns an error or no JSON.</returns>
    Task<JsonDocument?> PostAsync(string path, string? body, CancellationToken cancellationToken) => Task.FromResult<JsonDocument?>(null);

    /// <summary>Gets whether the engine responds that it does not have an object.</summary>
    /// <param name="path">The path without a version, for example <c>/volumes/data</c>.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>False also if there is no engine, or if it does not respond.</returns>
    Task<bool> IsMissingAsync(string path, CancellationToken cancellationToken) => Task.FromResult(false);

    /// <summary>Opens a response of the engine that can take any time, for example its events.</summary>
    /// <param name="path">The path and query without a version, for example <c>/events</c>.</param>
    /// <param name="version">The version of the API that the client uses.</param>
    /// <param name="cancellationToken">Cancels the request, but not the stream.</param>
    /// <returns>The body of the response. Null if there is no engine, if it does not respond, or if it returns an error.</returns>
    Task<Stream?> OpenAsync(string path, Version version, CancellationToken cancellationToken) => Task.FromResult<Stream?>(null);

    /// <summary>Finds the reason why the engine cannot handle requests now.</summary>
    /// <returns>The reason, and what to do. Null if the engine responds.</returns>
    Task<string?> FindProblemAsync(CancellationToken cancellationToken) => Task.FromResult<string?>(null);
}
