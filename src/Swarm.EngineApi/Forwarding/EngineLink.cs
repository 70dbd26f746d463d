// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.Runtime.Docker.Internal;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// The connections to one Docker Engine. Each use first checks that the engine responds. So a request to a stopped engine fails soon, and
/// nobody must restart anything when the engine is back. Thread-safe.
/// </summary>
internal sealed class EngineLink : IDisposable
{
    /// <summary>The address in requests to the engine. The connector defines the real address.</summary>
    public const string BaseAddress = "http://docker";

    /// <summary>The header with which this API identifies itself to its own program.</summary>
    public const string IdentityHeader = "Swarm-Api-Identity";

    /// <summary>The maximum time until the engine responds to a check.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    // After this time, a check is sent again, because the first one can be lost.
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly DockerEngineConnector _connector;
    private readonly TimeProvider _time;
    private Check? _check;

    /// <summary>Creates the object. Does not connect yet.</summary>
    /// <param name="connector">Opens the connections.</param>
    /// <param name="time">The clock for timeouts.</param>
    public EngineLink(DockerEngineConnector connector, TimeProvider time)
    {
        _connector = connector;
        _time = time;
        Client = CreateClient();
    }

    /// <summary>Gets the identity of this program. Its API sends it, so that this class finds an engine address that is its own.</summary>
    public static string Identity { get; } = SystemIdGenerator.Instance.NewId();

    /// <summary>Gets the client for ordinary requests.</summary>
    public HttpMessageInvoker Client { get; }

    /// <summary>Gets whether there is an engine. A stopped engine usually still has a socket.</summary>
    public bool Exists => _connector.Endpoint.Scheme != "unix" || File.Exists(_connector.Endpoint.LocalPath);

    /// <summary>Checks that the engine responds.</summary>
    /// <returns>The newest version of the API that both the engine and this package support.</returns>
    /// <exception cref="EngineApiException">The engine does not respond. The text says what to do.</exception>
    public async Task<Version> CheckAsync(CancellationToken cancellationToken)
    {
        Check check;
        lock (_lock)
        {
            // All requests wait for the same response. So only the first request after a stop waits for the complete time.
            check = _check = _check is null || _check.Ping.IsCompleted ? StartCheck() : _check;
        }

        try
        {
            return await check.Result.WaitAsync(cancellationToken);
        }
        catch (TimeoutException)
        {
            throw NotResponding();
        }
    }

    /// <summary>Creates a client with its own connections.</summary>
    /// <param name="connected">Receives each new connection. Null if nobody needs them.</param>
    public HttpMessageInvoker CreateClient(Action<Stream>? connected = null) =>
        new(
            new SocketsHttpHandler
            {
                ActivityHeadersPropagator = null,
                AllowAutoRedirect = false,
                ConnectTimeout = ConnectTimeout,
                RequestHeaderEncodingSelector = RepeatedHeader.Select,
                ResponseDrainTimeout = TimeSpan.Zero,
                UseCookies = false,
                UseProxy = false,
                ConnectCallback = async (_, cancellationToken) =>
                {
                    Stream connection = await _connector.ConnectAsync(cancellationToken);
                    connected?.Invoke(connection);
                    return connection;
                },
            }
        );

    /// <summary>Creates the error for a failed request.</summary>
    public EngineApiException CreateError(Exception cause) => EngineApiException.Unavailable(_connector.DescribeError(cause));

    /// <summary>Gets whether an exception means that the engine cannot be reached, or that it ended the connection.</summary>
    public static bool IsConnectionError(Exception error) =>
        error is HttpRequestException or IOException or SocketException or SwarmException or ObjectDisposedException;

    public void Dispose() => Client.Dispose();

    private Check StartCheck()
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<Version> ping = PingAsync(started.Task);
        var check = new Check(ping, ping.WaitAsync(ResponseTimeout, _time));
        started.SetResult();
        return check;
    }

    private async Task<Version> PingAsync(Task started)
    {
        await started;
        using var limit = new CancellationTokenSource(CheckTimeout, _time);
        try
        {
            using var message = new HttpRequestMessage(HttpMethod.Get, BaseAddress + "/_ping");
            using HttpResponseMessage response = await Client.SendAsync(message, limit.Token);
            await response.Content.ReadAsByteArrayAsync(limit.Token);
            if (FindHeader(response, IdentityHeader) == Identity)
            {
                throw EngineApiException.Unavailable(
                    $"the address of the Docker Engine, {_connector.Endpoint}, is the address of this API. "
                        + "Set the address of a Docker Engine, and check the variable DOCKER_HOST of this program."
                );
            }

            if (!response.IsSuccessStatusCode)
            {
                throw EngineApiException.Unavailable(
                    $"the Docker Engine at {_connector.Endpoint} is not ready: it responds with status {(int)response.StatusCode}"
                );
            }

            Version newest = FindHeader(response, "Api-Version") is { Length: > 0 } text ? ApiVersions.Parse(text) : ApiVersions.Oldest;
            return newest < ApiVersions.Newest ? newest : ApiVersions.Newest;
        }
        catch (OperationCanceledException)
        {
            throw NotResponding();
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            throw CreateError(e);
        }
    }

    private static string? FindHeader(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.FirstOrDefault() : null;

    private EngineApiException NotResponding() =>
        EngineApiException.Unavailable(
            $"the Docker Engine at {_connector.Endpoint} does not respond. Commands for the swarm still work. "
                + "Check the engine, for example with 'systemctl status docker'."
        );

    /// <param name="Ping">The response. It can still arrive after the timeout.</param>
    /// <param name="Result">The response within the timeout.</param>
    private sealed record Check(Task<Version> Ping, Task<Version> Result);
}
