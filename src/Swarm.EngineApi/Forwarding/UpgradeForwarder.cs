// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Swarm.EngineApi.Http;
using Swarm.Unix.Internal;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// Forwards requests that upgrade to a bidirectional stream (<c>exec</c>, <c>attach</c> and build sessions), propagating half-closes.
/// </summary>
/// <remarks>
/// YARP can't be used because it closes both directions together and doesn't support upgrade requests with a body, which <c>docker exec</c>
/// sends. Output is written to the HTTP response, while input after the body is read directly from the transport.
/// </remarks>
internal static class UpgradeForwarder
{
    /// <summary>Forwards a request that has an <c>Upgrade</c> header.</summary>
    /// <param name="http">The request.</param>
    /// <param name="link">The connections to the engine.</param>
    /// <param name="prefix">The engine URL prefix.</param>
    /// <param name="stop">Canceled when the client disconnects or the application stops.</param>
    /// <exception cref="EngineApiException">
    /// The engine is unreachable, or the web server does not support raw connection access.
    /// </exception>
    public static async Task ForwardAsync(HttpContext http, EngineLink link, string prefix, CancellationToken stop)
    {
        if (
            http.Features.Get<ClientConnection>() is not { } client
            || http.Features.Get<IConnectionTransportFeature>() is not { } transport
        )
        {
            throw new EngineApiException(
                StatusCodes.Status501NotImplemented,
                "this web server cannot forward exec, attach or build requests. Use Kestrel with its socket transport and HTTP/1.1."
            );
        }

        client.StayOpen();
        http.Response.Headers.Connection = "close";
        Stream? connection = null;
        using HttpMessageInvoker engine = link.CreateClient(stream => connection = stream);
        using HttpRequestMessage message = await CreateMessageAsync(http, prefix, stop);
        HttpResponseMessage response;
        try
        {
            response = await engine.SendAsync(message, stop);
        }
        catch (Exception e) when (EngineLink.IsConnectionError(e))
        {
            throw e.GetBaseException() is BadHttpRequestException bad ? EngineApiException.BadRequest(bad.Message) : link.CreateError(e);
        }

        using (response)
        {
            bool isUpgraded = response.StatusCode == HttpStatusCode.SwitchingProtocols;
            http.Response.StatusCode = (int)response.StatusCode;
            if (isUpgraded)
            {
                http.Response.Headers.Connection = "Upgrade";
                http.Response.Headers.Upgrade = response.Headers.Upgrade.ToString();
            }

            await EngineTransformer.Instance.TransformResponseAsync(http, response, stop);
            await using Stream output = await response.Content.ReadAsStreamAsync(stop);
            if (isUpgraded)
            {
                await CopyAsync(http, transport.Transport.Input, output, connection!, stop);
            }
            else
            {
                await output.CopyToAsync(http.Response.Body, stop);
            }
        }
    }

    private static async Task<HttpRequestMessage> CreateMessageAsync(HttpContext http, string prefix, CancellationToken stop)
    {
        var message = new HttpRequestMessage
        {
            Method = new HttpMethod(http.Request.Method),
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        if (http.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true)
        {
            message.Content = new StreamContent(http.Request.Body);
        }

        await EngineTransformer.Instance.TransformRequestAsync(http, message, prefix, stop);
        message.Headers.TryAddWithoutValidation("Connection", "Upgrade");
        message.Headers.TryAddWithoutValidation("Upgrade", http.Request.Headers.Upgrade.ToString());
        return message;
    }

    // The engine closes its side when the process or container exits and reads no further input, so that completes the request.
    private static async Task CopyAsync(HttpContext http, PipeReader input, Stream engine, Stream connection, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task sending = SendInputAsync(input, engine, connection, ended);
        try
        {
            await engine.CopyToAsync(http.Response.Body, ended.Token);
        }
        catch (Exception e) when (e is OperationCanceledException || EngineLink.IsConnectionError(e))
        {
            // Aborting is the only way to tell the client that the output is incomplete.
            http.Abort();
        }

        await ended.CancelAsync();
        await sending;
    }

    private static async Task SendInputAsync(PipeReader input, Stream engine, Stream connection, CancellationTokenSource ended)
    {
        try
        {
            ReadResult read;
            do
            {
                read = await input.ReadAsync(ended.Token);
                foreach (ReadOnlyMemory<byte> chunk in read.Buffer)
                {
                    await engine.WriteAsync(chunk, ended.Token);
                }

                input.AdvanceTo(read.Buffer.End);
            } while (!read.IsCompleted);
            await HalfCloseAsync(connection);
        }
        catch (ConnectionResetException)
        {
            // The client disconnected, so stop copying output too.
            await ended.CancelAsync();
        }
        catch (Exception e) when (e is OperationCanceledException || EngineLink.IsConnectionError(e))
        {
            // The engine stopped reading input, but may still send output.
        }
    }

    // Half-closes the connection, which makes the engine close the process's stdin.
    private static Task HalfCloseAsync(Stream connection) => Connections.HalfCloseAsync(connection);
}
