// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipes;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Principal;
using Docker.DotNet;
using Docker.DotNet.Handler.Abstractions;
using Docker.DotNet.NativeHttp;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Creates clients that use the .NET HTTP stack, even for Unix sockets. The client library's HTTP implementation accepts truncated
/// responses and cannot cancel a connection attempt.
/// </summary>
internal static class EngineTransport
{
    private static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(15);

    // .NET waits for a nonexistent pipe as if it were busy, so a timeout is needed.
    private static readonly TimeSpan PipeConnectTimeout = TimeSpan.FromSeconds(2);

    // Detect a dead peer, such as a powered-off machine, after 30 seconds. Otherwise, an event stream could hang forever.
    private const int KeepAliveSeconds = 15;
    private const int KeepAliveIntervalSeconds = 5;
    private const int KeepAliveProbes = 3;

    /// <exception cref="Core.SwarmException">FailedPrecondition: the certificates cannot be used.</exception>
    public static DockerClient Build(EngineAddress address, Version? version)
    {
        // Reload the files for each client to pick up renewed certificates.
        SslClientAuthenticationOptions? tls = address.Certificates is { } directory
            ? EngineTls.Options(directory, address.IsCertificatesGiven)
            : null;
        var transport = new NativeHttpTransportOptions { ConfigureHandler = handler => Configure(handler, address, tls) };
        DockerClientBuilder builder = new DockerClientBuilder().WithEndpoint(address.Http).WithTimeout(Timeout.InfiniteTimeSpan);
        builder = tls is null ? builder : builder.WithAuthProvider(EngineTls.Instance);
        builder = version is null ? builder : builder.WithApiVersion(version);
        return builder.WithTransportOptions(EngineRequestHandlerFactory.Instance, transport).Build();
    }

    public static Socket TcpSocket()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveIntervalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbes);
        return socket;
    }

    /// <summary>Opens a connection without TLS.</summary>
    /// <param name="address">The address of the engine.</param>
    /// <param name="endpoint">The host and port for a TCP connection.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    public static async ValueTask<Stream> ConnectAsync(EngineAddress address, DnsEndPoint endpoint, CancellationToken cancellationToken)
    {
        if (address.Pipe is var (server, name))
        {
            return await ConnectPipeAsync(server, name, cancellationToken);
        }

        string? socketPath = address.SocketPath;
        Socket socket = socketPath is null ? TcpSocket() : new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await (
                socketPath is null
                    ? socket.ConnectAsync(endpoint, cancellationToken)
                    : socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), cancellationToken)
            );
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // Maps pipe errors to their Unix socket equivalents, so that callers handle only one kind.
    private static async Task<Stream> ConnectPipeAsync(string server, string name, CancellationToken cancellationToken)
    {
        // Disallow impersonation, because any user can create a pipe with this name while the engine is stopped.
        var pipe = new NamedPipeClientStream(
            server,
            name,
            PipeDirection.InOut,
            PipeOptions.Asynchronous,
            TokenImpersonationLevel.Anonymous
        );
        try
        {
            await pipe.ConnectAsync(PipeConnectTimeout, cancellationToken);
            return pipe;
        }
        catch (Exception e)
        {
            await pipe.DisposeAsync();
            if (e is TimeoutException or UnauthorizedAccessException)
            {
                throw new SocketException((int)(e is TimeoutException ? SocketError.AddressNotAvailable : SocketError.AccessDenied));
            }

            throw;
        }
    }

    private static void Configure(SocketsHttpHandler handler, EngineAddress address, SslClientAuthenticationOptions? tls)
    {
        // Event and log streams are long-lived. Callers apply timeouts to other calls.
        handler.MaxConnectionsPerServer = int.MaxValue;
        handler.ConnectTimeout = ConnectionTimeout;
        handler.ResponseDrainTimeout = TimeSpan.Zero;
        handler.UseCookies = false;
        handler.SslOptions = tls ?? handler.SslOptions;
        handler.UseProxy = address.IsTcp;
        handler.ConnectCallback = (context, cancellationToken) => ConnectAsync(address, context.DnsEndPoint, cancellationToken);
    }
}

/// <summary>Adjusts requests in ways that the client library does not support.</summary>
internal sealed class EngineRequestHandlerFactory : IDockerHandlerFactory<NativeHttpTransportOptions>
{
    public static EngineRequestHandlerFactory Instance { get; } = new();

    public ResolvedTransport CreateHandler(ResolvedClientOptions clientOptions, ILogger logger) =>
        Wrap(DockerHandlerFactory.Instance.CreateHandler(clientOptions, logger));

    public ResolvedTransport CreateHandler(
        NativeHttpTransportOptions transportOptions,
        ResolvedClientOptions clientOptions,
        ILogger logger
    ) => Wrap(DockerHandlerFactory.Instance.CreateHandler(transportOptions, clientOptions, logger));

    public Task<WriteClosableStream> HijackStreamAsync(HttpContent content) => DockerHandlerFactory.Instance.HijackStreamAsync(content);

    private static ResolvedTransport Wrap(ResolvedTransport transport) =>
        transport with
        {
            Handler = new EngineRequestHandler { InnerHandler = new SendOnceHandler(transport.Handler) },
        };

    private sealed class EngineRequestHandler : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // Details are the labels and environment variables that the container's log options select. Requests without timestamps want
            // the raw output, so leave them alone.
            if (
                request.RequestUri is { } uri
                && uri.AbsolutePath.EndsWith("/logs", StringComparison.Ordinal)
                && uri.Query.Contains("timestamps=", StringComparison.Ordinal)
            )
            {
                request.RequestUri = new UriBuilder(uri) { Query = uri.Query + "&details=1" }.Uri;
            }

            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            try
            {
                await EngineResponseLimit.ApplyAsync(request, response);

                // When it opens a stream, the client library reads the body of an error without the caller's deadline.
                if (response.StatusCode >= HttpStatusCode.BadRequest)
                {
                    await response.Content.LoadIntoBufferAsync(maxBufferSize: 1 << 20, cancellationToken);
                }

                return response;
            }
            catch
            {
                response.Dispose();
                throw;
            }
        }
    }
}
