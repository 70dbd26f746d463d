// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using Docker.DotNet;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>
/// A connection to the standard streams of a process in a container. The client library's equivalent cannot half-close, and a pending read
/// blocks all of its writes.
/// </summary>
internal sealed class ExecConnection(
    EngineAccess access,
    HttpMessageInvoker http,
    HttpResponseMessage response,
    Stream connection,
    Stream stream,
    bool hasTerminal
) : Guest.IGuestStreams
{
    private const int ChunkBytes = 32 * 1024;

    private readonly MultiplexedStream _output = new(stream, multiplexed: !hasTerminal);
    private readonly byte[] _buffer = new byte[ChunkBytes];

    /// <summary>Starts a previously created exec.</summary>
    /// <param name="access">The connection to the engine.</param>
    /// <param name="execId">The exec ID.</param>
    /// <param name="terminal">The terminal size, or null for no terminal.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="DockerApiException">The engine refused to start the exec.</exception>
    /// <exception cref="Core.SwarmException">Unavailable: the engine is not reachable.</exception>
    public static Task<ExecConnection> OpenAsync(
        EngineAccess access,
        string execId,
        TerminalSize? terminal,
        CancellationToken cancellationToken
    )
    {
        // Engines before API 1.42 ignore ConsoleSize, so the terminal is resized after the exec starts.
        string body = terminal is null
            ? """{"Detach":false,"Tty":false}"""
            : string.Create(
                CultureInfo.InvariantCulture,
                $$"""{"Detach":false,"Tty":true,"ConsoleSize":[{{terminal.Rows}},{{terminal.Columns}}]}"""
            );
        return access.CallAsync<ExecConnection>(
            (_, token) => UpgradeAsync(access, $"exec/{execId}/start", "", body, terminal is not null, token),
            cancellationToken
        );
    }

    /// <summary>Attaches to a container's main program.</summary>
    public static Task<ExecConnection> AttachAsync(
        EngineAccess access,
        string containerId,
        string streams,
        CancellationToken stop,
        bool hasTerminal = false
    ) =>
        access.CallAsync<ExecConnection>(
            (_, token) => UpgradeAsync(access, $"containers/{containerId}/attach", $"stream=1&{streams}", "", hasTerminal, token),
            stop
        );

    private static async Task<ExecConnection> UpgradeAsync(
        EngineAccess access,
        string path,
        string query,
        string body,
        bool hasTerminal,
        CancellationToken cancellationToken
    )
    {
        EngineSession session = await access.ConnectAsync(cancellationToken);
        Stream? connection = null;
        var http = new HttpMessageInvoker(
            new SendOnceHandler(
                new SocketsHttpHandler
                {
                    UseProxy = false,
                    UseCookies = false,
                    ConnectCallback = async (_, stop) => connection = await access.OpenConnectionAsync(stop),
                }
            )
        );
        try
        {
            Uri uri = new UriBuilder(access.GetPlainUri($"v{session.Version}/{path}")) { Query = query }.Uri;
            using var request = new HttpRequestMessage(HttpMethod.Post, uri)
            {
                Version = HttpVersion.Version11,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = new StringContent(body, new MediaTypeHeaderValue("application/json")),
            };
            request.Headers.TryAddWithoutValidation("Connection", "Upgrade");
            request.Headers.TryAddWithoutValidation("Upgrade", "tcp");
            HttpResponseMessage response = await http.SendAsync(request, cancellationToken);
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols)
            {
                using (response)
                {
                    await EngineResponseLimit.ApplyAsync(request, response);
                    throw new DockerApiException(response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
                }
            }

            Stream stream = await response.Content.ReadAsStreamAsync(cancellationToken);
            return new ExecConnection(access, http, response, connection!, stream, hasTerminal);
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            http.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw access.CreateUnreachableError(e);
        }
        catch
        {
            http.Dispose();
            throw;
        }
    }

    public async Task WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        await stream.WriteAsync(data, cancellationToken);
        await stream.FlushAsync(cancellationToken);
    }

    /// <summary>Reads the next chunk of output, or returns null at the end of the stream.</summary>
    /// <exception cref="Core.SwarmException">Unavailable: the connection is broken.</exception>
    public async Task<ExecChunk?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            MultiplexedStream.ReadResult read = await _output.ReadOutputAsync(_buffer, 0, _buffer.Length, cancellationToken);
            LogStream source = read.Target == MultiplexedStream.TargetStream.StandardError ? LogStream.Stderr : LogStream.Stdout;
            return read.EOF ? null : new ExecChunk(source, _buffer.AsSpan(0, read.Count).ToArray());
        }
        catch (IOException e)
            when (access.Endpoint.Scheme == "unix" && e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            // The program exited without reading all of its input. Unlike TCP, a Unix socket delivers all output before the reset.
            return null;
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw access.CreateUnreachableError(e);
        }
    }

    /// <summary>Closes standard input, leaving the output open.</summary>
    public async Task CloseInputAsync()
    {
        try
        {
            await Connections.HalfCloseAsync(connection);
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            // The program has exited.
        }
    }

    public void Dispose()
    {
        _output.Dispose();
        response.Dispose();
        http.Dispose();
        connection.Dispose();
    }
}
