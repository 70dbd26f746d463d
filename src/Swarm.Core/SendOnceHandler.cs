// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// The handler behind every HTTP client and proxy. It stops .NET from resending a request that the server may have acted on. The build
/// rejects any other handler (SWARM002). Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// If an HTTP/1.1 connection, new or pooled, closes before the first byte of the response, <see cref="SocketsHttpHandler"/> resends the
/// request up to three times, whatever its method, unless it has begun to send content. The caller sees only the last attempt, so even a
/// refused connection would not prove that the request was never sent. There is no setting for this (dotnet/runtime#86714).
/// </para>
/// <para>
/// The remaining resends are safe, because the server has declined the request: an HTTP/2 stream that it refused or that its GOAWAY frame
/// excludes, an authentication challenge, or a redirect.
/// </para>
/// </remarks>
/// <param name="sockets">The handler that sends the requests. It is disposed with this one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SendOnceHandler(HttpMessageHandler sockets) : DelegatingHandler(sockets)
{
    /// <summary>Returns whether a request with this method can be sent twice without harm.</summary>
    /// <remarks>
    /// HTTP also calls PUT and DELETE idempotent, but a second attempt can undo another client's change, or fail because the first one
    /// succeeded. CONNECT only opens a tunnel, which carries nothing until the response arrives.
    /// </remarks>
    public static bool IsRepeatable(HttpMethod method) =>
        method == HttpMethod.Get
        || method == HttpMethod.Head
        || method == HttpMethod.Options
        || method == HttpMethod.Trace
        || method == HttpMethod.Connect;

    /// <summary>Makes sure that a request is not resent. Use this directly where the application owns the handler.</summary>
    public static void PreventResend(HttpRequestMessage request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (IsRepeatable(request.Method))
        {
            return;
        }

        request.Content ??= new ByteArrayContent([]);

        // This header holds the content back, but a server can act on the headers alone.
        if (request.Headers.ExpectContinue == true)
        {
            request.Headers.Remove("Expect");
        }
    }

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        PreventResend(request);
        return base.SendAsync(request, cancellationToken);
    }

    /// <inheritdoc/>
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        PreventResend(request);
        return base.Send(request, cancellationToken);
    }
}
