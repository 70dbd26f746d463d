// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Internal;
using Swarm.Unix;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Manages the connection to an engine, including API version negotiation and call timeouts. Calls fail with a retryable
/// <see cref="SwarmErrorCode.Unavailable"/> error if the engine is unreachable, or with <see cref="DockerApiException"/> if it rejects
/// them. Thread-safe.
/// </summary>
internal sealed class EngineAccess(DockerExecutorOptions options, TimeProvider time) : IDisposable
{
    // The Windows errors ERROR_BROKEN_PIPE, ERROR_NO_DATA and ERROR_PIPE_NOT_CONNECTED.
    private const int BrokenPipe = unchecked((int)0x8007006D);
    private const int ClosingPipe = unchecked((int)0x800700E8);
    private const int DisconnectedPipe = unchecked((int)0x800700E9);

    /// <summary>The newest API version that this executor supports.</summary>
    private static readonly Version MaxApiVersion = new(1, 51);

    /// <summary>The oldest API version that can run tasks.</summary>
    public static readonly Version MinApiVersion = new(1, 24);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly EngineAddress _address = EngineAddress.Find(options, Environment.GetEnvironmentVariable);

    private EngineSession? _session;
    private Task<EngineSession>? _connecting;
    private bool _stale;

    public Uri Endpoint => _address.Endpoint;

    public TimeSpan CallTimeout => options.CallTimeout;

    public TimeProvider Time => time;

    /// <summary>Gets whether the engine was Podman when it was last reached.</summary>
    public bool IsPodman => _session?.IsPodman == true;

    /// <summary>Selects the API version.</summary>
    /// <exception cref="SwarmException">FailedPrecondition: there is no version that both sides support.</exception>
    public static Version NegotiateVersion(string? forced, string engineVersion, string? engineNewest, string? engineOldest)
    {
        Version newest = Version.TryParse(engineNewest, out Version? high) ? high : new(0, 0);
        Version oldest = Version.TryParse(engineOldest, out Version? low) ? low : new(0, 0);
        if (newest < MinApiVersion)
        {
            throw Rejected(
                $"Docker Engine {engineVersion} is too old: it supports API {newest}, but API {MinApiVersion} (Docker 1.12) or newer is required"
            );
        }

        Version chosen;
        if (forced is null)
        {
            chosen = newest < MaxApiVersion ? newest : MaxApiVersion;
        }
        else
        {
            chosen = Version.Parse(forced);
        }

        return chosen > newest || chosen < oldest
            ? throw Rejected(
                $"Docker Engine {engineVersion} supports API {oldest} to {newest}, "
                    + $"but {(forced is null ? "this executor supports at most" : "the ApiVersion option requires")} {chosen}"
            )
            : chosen;
    }

    /// <summary>Connects to the engine, or returns the existing connection. Concurrent callers share one attempt.</summary>
    public Task<EngineSession> ConnectAsync(CancellationToken cancellationToken)
    {
        Task<EngineSession> attempt;
        lock (_lock)
        {
            if (_session is { } session && !_stale)
            {
                return Task.FromResult(session);
            }

            attempt = _connecting ??= OpenAsync(_stop.Token);
        }

        return attempt.WaitAsync(cancellationToken);
    }

    /// <summary>Marks the connection as lost. The next call renegotiates the API version, in case the engine was upgraded.</summary>
    public void Invalidate()
    {
        lock (_lock)
        {
            _stale = true;
        }
    }

    /// <summary>Calls the engine with a deadline. If the result is a stream, the deadline covers only its opening.</summary>
    public async Task<T> CallAsync<T>(
        Func<DockerClient, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken,
        TimeSpan? extra = null
    )
    {
        EngineSession session = await ConnectAsync(cancellationToken);
        return await LimitAsync(token => call(session.Client, token), options.CallTimeout + (extra ?? TimeSpan.Zero), cancellationToken);
    }

    public Task CallAsync(Func<DockerClient, CancellationToken, Task> call, CancellationToken cancellationToken, TimeSpan? extra = null) =>
        CallAsync<bool>(
            async (client, token) =>
            {
                await call(client, token);
                return true;
            },
            cancellationToken,
            extra
        );

    /// <summary>Applies the call timeout to a step that must make progress, such as a read from a finite stream.</summary>
    public Task<T> LimitAsync<T>(Func<CancellationToken, Task<T>> step, CancellationToken cancellationToken) =>
        LimitAsync(step, options.CallTimeout, cancellationToken);

    /// <summary>Calls the engine, returning the default value if the target object does not exist.</summary>
    public async Task<T?> CallIfExistsAsync<T>(
        Func<DockerClient, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken,
        TimeSpan? extra = null
    )
    {
        try
        {
            return await CallAsync(call, cancellationToken, extra);
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return default;
        }
    }

    /// <summary>Lists the containers that match the optional filters, including stopped ones.</summary>
    public Task<IList<ContainerListResponse>> ListContainersAsync(
        IDictionary<string, IDictionary<string, bool>>? filters,
        CancellationToken cancellationToken
    ) =>
        CallAsync<IList<ContainerListResponse>>(
            (client, token) => client.Containers.ListContainersAsync(new ContainersListParameters { All = true, Filters = filters }, token),
            cancellationToken
        );

    /// <summary>Builds request filters, omitting any that have no values.</summary>
    public static Dictionary<string, IDictionary<string, bool>> Filters(
        params (string Name, IReadOnlyCollection<string> Values)[] filters
    ) =>
        filters
            .Where(static f => f.Values.Count > 0)
            .ToDictionary(
                static f => f.Name,
                static IDictionary<string, bool> (f) => f.Values.ToDictionary(static v => v, static _ => true)
            );

    /// <summary>Formats a timestamp as Unix seconds with nine decimal places.</summary>
    public static string FormatTime(DateTimeOffset time) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{time.ToUnixTimeSeconds()}.{time.UtcTicks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick:D9}"
        );

    /// <summary>Opens a connection for a single HTTP request. The returned stream handles TLS if the engine uses it.</summary>
    public Task<Stream> OpenConnectionAsync(CancellationToken cancellationToken) =>
        new DockerEngineConnector(_address).ConnectAsync(cancellationToken);

    /// <summary>Gets the URI for a request sent over a connection from <see cref="OpenConnectionAsync"/>.</summary>
    public Uri GetPlainUri(string path) =>
        new UriBuilder("http", _address.Http.Host, _address.Http.Port, $"{_address.Http.AbsolutePath.TrimEnd('/')}/{path}").Uri;

    /// <summary>Extracts the error message from an engine response.</summary>
    public static string GetMessage(DockerApiException e)
    {
        try
        {
            using JsonDocument body = JsonDocument.Parse(e.ResponseBody ?? "");
            if (
                body.RootElement.ValueKind == JsonValueKind.Object
                && body.RootElement.TryGetProperty("message", out JsonElement message)
                && message.GetString() is { Length: > 0 } text
            )
            {
                return text.Trim().ReplaceLineEndings(" ");
            }
        }
        catch (JsonException)
        {
            // Engines before API 1.24 and proxies send plain text.
        }

        return e.ResponseBody is { Length: > 0 } plain ? plain.Trim().ReplaceLineEndings(" ") : e.Message;
    }

    /// <summary>Returns whether an error comes from the connection. Retrying any other error would only repeat it.</summary>
    public static bool IsUnreachable(Exception e) =>
        e switch
        {
            HttpRequestException or SocketException or TimeoutException or ObjectDisposedException => true,
            HttpIOException or EndOfStreamException or IOException { InnerException: SocketException or ObjectDisposedException } => true,

            // TLS streams and named pipes report a broken connection as a plain IOException, as do files and parsers.
            IOException { HResult: BrokenPipe or ClosingPipe or DisconnectedPipe } => true,
            IOException { Source: "System.Net.Security" or "System.IO.Pipes" or "System.Net.Http" or "System.Net.Sockets" } => true,

            // A syntax error means that the response is incomplete, or that it does not come from an engine.
            JsonException => e.InnerException is JsonException || e.GetType() != typeof(JsonException),

            // Contains one exception for each address of the engine's host.
            AggregateException several => several.InnerExceptions.All(IsUnreachable),
            DockerApiException { StatusCode: HttpStatusCode.ServiceUnavailable } => true,

            // While shutting down, the engine loses its containerd connection before it closes its API socket.
            DockerApiException { StatusCode: HttpStatusCode.InternalServerError } api => EngineMessages.IsContainerdUnreachable(
                GetMessage(api)
            ),
            _ => false,
        };

    /// <summary>Calls back when the executor is disposed, to close a connection that it doesn't own.</summary>
    public CancellationTokenRegistration OnDisposed(Action close) => _stop.IsCancellationRequested ? default : _stop.Token.Register(close);

    public void Dispose()
    {
        _stop.Cancel();
        lock (_lock)
        {
            _session?.Client.Dispose();
        }

        _stop.Dispose();
    }

    public SwarmException CreateUnreachableError(string why, Exception? cause = null) =>
        new(SwarmErrorCode.Unavailable, $"the Docker Engine at {_address} cannot be reached: {why}", cause);

    public SwarmException CreateTimeoutError(TimeSpan limit) => CreateUnreachableError($"no response within {limit.TotalSeconds:0} s");

    public SwarmException CreateUnreachableError(Exception cause) =>
        CreateUnreachableError(cause is DockerApiException api ? GetMessage(api) : ConnectionErrors.Describe(_address, cause), cause);

    private static SwarmException Rejected(string message) => new(SwarmErrorCode.FailedPrecondition, message);

    private async Task<EngineSession> OpenAsync(CancellationToken stop)
    {
        await Task.Yield();
        try
        {
            string certificates = "";
            VersionResponse version = await LimitAsync(
                async token =>
                {
                    using DockerClient probe = EngineTransport.Build(_address, null);
                    certificates = ReadCertificate("ca.pem") + ReadCertificate("cert.pem");
                    return await probe.System.GetVersionAsync(token);
                },
                options.CallTimeout,
                stop
            );
            Version chosen = NegotiateVersion(options.ApiVersion, version.Version, version.APIVersion, version.MinAPIVersion);
            lock (_lock)
            {
                stop.ThrowIfCancellationRequested();
                if (_session?.Version != chosen || _session.Certificates != certificates)
                {
                    DockerClient client = EngineTransport.Build(_address, chosen);
                    _session?.Client.Dispose();
                    _session = new EngineSession(client, chosen)
                    {
                        Certificates = certificates,
                        IsDesktop = EngineMessages.IsDesktop(version.Platform?.Name),
                        IsPodman = version.Components?.Any(static c => EngineMessages.IsPodman(c.Name)) == true,
                    };
                }

                _stale = false;
                return _session;
            }
        }
        catch (DockerApiException e)
        {
            // No other call can succeed if the version request fails.
            string text = GetMessage(e);
            throw CreateUnreachableError(
                EngineMessages.IsTlsRequired(text)
                    ? $"it uses TLS. Set {EngineAddress.TlsVariable} and {EngineAddress.CertificatesVariable}, or "
                        + $"DockerExecutorOptions.{nameof(DockerExecutorOptions.CertificateDirectory)}"
                    : text,
                e
            );
        }
        finally
        {
            lock (_lock)
            {
                _connecting = null;
            }
        }
    }

    private string ReadCertificate(string name)
    {
        string? path = _address.Certificates is { } directory ? Path.Combine(directory, name) : null;
        return File.Exists(path) ? UserFiles.ReadText(path) : "";
    }

    private async Task<T> LimitAsync<T>(Func<CancellationToken, Task<T>> call, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var clock = new CancellationTokenSource(limit, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, clock.Token);
        try
        {
            return await call(both.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw clock.IsCancellationRequested ? CreateTimeoutError(limit) : CreateUnreachableError("it is not accepting connections");
        }
        catch (Exception e) when (IsUnreachable(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw CreateUnreachableError(e);
        }
        catch (JsonException e)
        {
            throw new DockerApiException(HttpStatusCode.BadGateway, $"the Docker Engine's response has an unexpected format: {e.Message}");
        }
    }
}

/// <summary>A client and its API version.</summary>
internal sealed record EngineSession(DockerClient Client, Version Version)
{
    /// <summary>Gets whether the engine is Docker Desktop, which runs in a virtual machine even on Linux.</summary>
    public bool IsDesktop { get; init; }

    /// <summary>Gets whether the engine is Podman's Docker-compatible service.</summary>
    public bool IsPodman { get; init; }

    /// <summary>Gets the PEM certificates that the client was built with, so that a reconnect can detect a renewal.</summary>
    public string Certificates { get; init; } = "";
}
