// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using Docker.DotNet;
using Swarm.Api.Ext;
using Swarm.Runtime.Docker.Engine;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>
/// The connection to a program that the engine started in a container. The client library has such connections, too, but they cannot end
/// only their input, and a waiting read blocks all writes.
/// </summary>
internal sealed class ExecConnection(
    HttpMessageInvoker http,
    HttpResponseMessage response,
    Stream connection,
    Stream stream,
    bool hasTerminal
) : IAsyncDisposable
{
    /// <summary>The output of the program.</summary>
    public MultiplexedStream Output { get; } = new(stream, multiplexed: !hasTerminal);

    /// <summary>Starts a program that the engine has already created.</summary>
    /// <param name="access">The connection to the engine.</param>
    /// <param name="execId">The id of the program.</param>
    /// <param name="terminal">The size of the terminal. Null for none.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="DockerApiException">The engine rejected the start.</exception>
    /// <exception cref="Core.SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<ExecConnection> OpenAsync(
        EngineAccess access,
        string execId,
        TerminalSize? terminal,
        CancellationToken cancellationToken
    )
    {
        EngineSession session = await access.ConnectAsync(cancellationToken);
        Stream? connection = null;
        var http = new HttpMessageInvoker(
            new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                ConnectCallback = async (_, stop) => connection = await access.OpenConnectionAsync(stop),
            }
        );
        try
        {
            // Engines before API 1.42 ignore the size. They receive it after the start.
            string body = terminal is null
                ? """{"Detach":false,"Tty":false}"""
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $$"""{"Detach":false,"Tty":true,"ConsoleSize":[{{terminal.Rows}},{{terminal.Columns}}]}"""
                );
            using var request = new HttpRequestMessage(HttpMethod.Post, access.GetPlainUri($"v{session.Version}/exec/{execId}/start"))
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
                    throw new DockerApiException(response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
                }
            }

            Stream stream = await response.Content.ReadAsStreamAsync(cancellationToken);
            return new ExecConnection(http, response, connection!, stream, terminal is not null);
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

    /// <summary>Ends the standard input. The output continues.</summary>
    public async Task CloseInputAsync() => await Connections.EndOutputAsync(connection);

    public async ValueTask DisposeAsync()
    {
        Output.Dispose();
        response.Dispose();
        http.Dispose();
        await connection.DisposeAsync();
    }
}
