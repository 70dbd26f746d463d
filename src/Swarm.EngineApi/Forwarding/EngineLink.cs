// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Internal;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// Manages connections to a Docker Engine. The engine is pinged before each use, so requests fail fast while it is down and recover
/// automatically when it returns. Thread-safe.
/// </summary>
internal sealed class EngineLink : IDisposable
{
    /// <summary>The placeholder base URL for engine requests. The connector determines the actual endpoint.</summary>
    public const string BaseAddress = "http://docker";

    /// <summary>The response header that lets this process recognize its own API.</summary>
    public const string IdentityHeader = "Swarm-Api-Identity";

    /// <summary>How long to wait for the engine to answer a ping.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    // A ping that is unanswered for this long is presumed lost, so that a new one can be sent.
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly DockerEngineConnector _connector;
    private readonly TimeProvider _time;
    private Check? _check;

    /// <summary>Initializes a new instance without connecting.</summary>
    /// <param name="connector">Opens connections to the engine.</param>
    /// <param name="time">The clock for timeouts.</param>
    public EngineLink(DockerEngineConnector connector, TimeProvider time)
    {
        _connector = connector;
        _time = time;
        Client = CreateClient();
    }

    /// <summary>
    /// Gets a unique ID for this process. The API returns it so that an engine address that loops back here can be detected.
    /// </summary>
    public static string Identity { get; } = IIdGenerator.Default.NewId();

    /// <summary>Gets the client for forwarding non-upgrade requests, whose responses can have any size.</summary>
    public HttpMessageInvoker Client { get; }

    /// <summary>Gets whether an engine is present, even if stopped. A stopped engine usually leaves its socket in place.</summary>
    public bool Exists => _connector.Endpoint.Scheme != "unix" || File.Exists(_connector.Endpoint.LocalPath);

    /// <summary>Checks that the engine is responding.</summary>
    /// <returns>The newest API version supported by both the engine and this package.</returns>
    /// <exception cref="EngineApiException">The engine is not responding.</exception>
    public async Task<Version> CheckAsync(CancellationToken cancellationToken)
    {
        Check check;
        lock (_lock)
        {
            // Requests share the in-flight ping, so only the first one after an outage begins waits for the full timeout.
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

    /// <summary>Sends a request whose response this process reads. <see cref="EngineResponseLimit"/> applies to it.</summary>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await Client.SendAsync(request, cancellationToken);
        await EngineResponseLimit.ApplyAsync(request, response);
        return response;
    }

    /// <summary>Creates a client with a dedicated connection pool.</summary>
    /// <param name="connected">An optional callback invoked for each new connection.</param>
    public HttpMessageInvoker CreateClient(Action<Stream>? connected = null)
    {
        var handler = new SendOnceHandler(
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
        return new HttpMessageInvoker(new EngineTimeoutHandler(handler, _time));
    }

    /// <summary>Creates the error for a failed request: 503 for a transport error, which may be transient, and otherwise 502.</summary>
    public EngineApiException CreateError(Exception cause)
    {
        bool wasSent = cause is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
        if (wasSent && cause.GetBaseException() is TimeoutException timeout)
        {
            return EngineApiException.Unavailable(
                $"the Docker Engine at {_connector.Endpoint} is not responding: {timeout.Message}. It may still carry out the request."
            );
        }

        int status = IsTransportError(cause) ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status502BadGateway;
        return new EngineApiException(status, _connector.DescribeError(cause));
    }

    /// <summary>Checks whether an exception means that a request failed, as opposed to being canceled or hitting a bug.</summary>
    public static bool IsConnectionError(Exception error) =>
        error is HttpRequestException or IOException or SocketException or SwarmException or ObjectDisposedException;

    public void Dispose() => Client.Dispose();

    private static bool IsTransportError(Exception? error) =>
        error switch
        {
            null => false,
            HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } => false,
            HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError } => true,
            HttpIOException http => http.HttpRequestError == HttpRequestError.ResponseEnded,
            IOException or SocketException or TimeoutException or OperationCanceledException or ObjectDisposedException => true,
            _ => IsTransportError(error.InnerException),
        };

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
            using HttpResponseMessage response = await SendAsync(message, limit.Token);
            await response.Content.ReadAsByteArrayAsync(limit.Token);
            if (FindHeader(response, IdentityHeader) == Identity)
            {
                throw EngineApiException.Unavailable(
                    $"the Docker Engine address {_connector.Endpoint} points back to this API. Set it to the address of a Docker Engine, "
                        + "and check this process's DOCKER_HOST environment variable."
                );
            }

            if (!response.IsSuccessStatusCode)
            {
                throw EngineApiException.Unavailable(
                    $"the Docker Engine at {_connector.Endpoint} is not ready: it returned status {(int)response.StatusCode}"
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
            $"the Docker Engine at {_connector.Endpoint} is not responding. Swarm commands still work. "
                + "Check the engine, for example with 'systemctl status docker'."
        );

    /// <param name="Ping">The ping, which may complete after the timeout.</param>
    /// <param name="Result">The ping with the response timeout applied.</param>
    private sealed record Check(Task<Version> Ping, Task<Version> Result);
}
