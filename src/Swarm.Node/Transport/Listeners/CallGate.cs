// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// HTTP middleware that rejects unauthorized calls before reading the body, based on the path and client certificate. It also enforces
/// <see cref="AnonymousCallerLimits"/>, and rejects a client's flood without the cost of deserializing it or throwing exceptions.
/// </summary>
internal sealed class CallGate(
    CallerAuthorizer authorizer,
    AnonymousCallerLimits limits,
    Func<string, string, SwarmException?> rejectIfOverloaded
)
{
    private const string TimeoutHeader = "grpc-timeout";

    // The gRPC message prefix: a 1-byte compression flag and a 4-byte length.
    private const int PrefixSize = 5;

    private const int MaxDiscardedBytes = 256 * 1024;

    public Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        PeerIdentity peer = context.Features.GetRequiredFeature<PeerIdentity>();
        AnonymousCalls calls = context.Features.GetRequiredFeature<AnonymousCalls>();
        if (authorizer.CheckPeer(peer, context.Request.Path.Value ?? "", out CallerRole role) is { } rejection)
        {
            Reject(context, rejection);
            if (peer.Subject is null)
            {
                OnRejected(calls);
            }

            return Task.CompletedTask;
        }

        // A manager's call may be on behalf of another caller, whom only the interceptors can identify.
        if (
            role is not (CallerRole.None or CallerRole.Manager)
            && rejectIfOverloaded(peer.Subject!.CommonName, context.Request.Path.Value ?? "") is { } overload
        )
        {
            RpcException error = RpcErrors.ToRpcException(overload);
            Reject(context, error.Status);
            foreach (Metadata.Entry trailer in error.Trailers)
            {
                context.Response.Headers[trailer.Key] = trailer.Value;
            }

            return DiscardRequestAsync(context);
        }

        if (role != CallerRole.None)
        {
            // Streams from nodes can stay idle for days.
            context.Features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = null;
            return next(context);
        }

        return LimitAsync(context, next, calls);
    }

    private async Task LimitAsync(HttpContext context, RequestDelegate next, AnonymousCalls calls)
    {
        try
        {
            if (Interlocked.Increment(ref calls.Open) > limits.MaxCallsPerConnection)
            {
                OnRejected(calls);
                Reject(
                    context,
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"an unauthenticated caller is limited to {limits.MaxCallsPerConnection} concurrent calls. "
                            + "Wait for pending calls to complete."
                    )
                );
                return;
            }

            context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = limits.MaxRequestSize + PrefixSize;
            if (await ReadMessageSizeAsync(context) is { } size && size > limits.MaxRequestSize)
            {
                OnRejected(calls);
                Reject(
                    context,
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"the request is {size} bytes, but the limit for callers without a certificate is {limits.MaxRequestSize}."
                    )
                );
                return;
            }

            if (ReadTimeout(context.Request.Headers[TimeoutHeader]) is not { } timeout || timeout > limits.CallTimeout)
            {
                context.Request.Headers[TimeoutHeader] = string.Create(
                    CultureInfo.InvariantCulture,
                    $"{(long)limits.CallTimeout.TotalMilliseconds}m"
                );
            }

            await next(context);
        }
        finally
        {
            Interlocked.Decrement(ref calls.Open);
        }
    }

    /// <summary>Parses a gRPC timeout header: up to 8 digits followed by a unit.</summary>
    /// <returns>The timeout, or null if the value is malformed.</returns>
    public static TimeSpan? ReadTimeout(string? value)
    {
        if (
            value is null
            || value.Length is < 2 or > 9
            || !uint.TryParse(value.AsSpan(..^1), NumberStyles.None, CultureInfo.InvariantCulture, out uint n)
        )
        {
            return null;
        }

        return value[^1] switch
        {
            'H' => TimeSpan.FromHours(n),
            'M' => TimeSpan.FromMinutes(n),
            'S' => TimeSpan.FromSeconds(n),
            'm' => TimeSpan.FromMilliseconds(n),
            'u' => TimeSpan.FromMicroseconds(n),
            'n' => TimeSpan.FromTicks(n / TimeSpan.NanosecondsPerTick),
            _ => null,
        };
    }

    // Kestrel tracks a stream that ends before its request for five more seconds, and closes a connection that has too many of them. That
    // would also fail the calls that were admitted.
    private static async Task DiscardRequestAsync(HttpContext context)
    {
        PipeReader body = context.Request.BodyReader;
        try
        {
            for (long discarded = 0; discarded < MaxDiscardedBytes; )
            {
                ReadResult read = await body.ReadAsync();
                discarded += read.Buffer.Length;
                body.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted)
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has left, or sends too slowly.
        }
    }

    // Peeks at the length prefix. Kestrel closes the connection if the client sends too slowly.
    private static async ValueTask<uint?> ReadMessageSizeAsync(HttpContext context)
    {
        PipeReader body = context.Request.BodyReader;
        ReadResult read = await body.ReadAtLeastAsync(PrefixSize, context.RequestAborted);
        uint? size = null;
        if (read.Buffer.Length >= PrefixSize)
        {
            byte[] prefix = read.Buffer.Slice(0, PrefixSize).ToArray();
            size = BinaryPrimitives.ReadUInt32BigEndian(prefix.AsSpan(1));
        }

        body.AdvanceTo(read.Buffer.Start);
        return size;
    }

    // After a headers-only response, Kestrel closes the stream without reading the rest of the request.
    private static void Reject(HttpContext context, Status status)
    {
        context.Response.ContentType = "application/grpc";
        context.Response.Headers["grpc-status"] = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        context.Response.Headers["grpc-message"] = Uri.EscapeDataString(status.Detail);
    }

    // Each rejected call holds server memory for as long as the client keeps sending.
    private void OnRejected(AnonymousCalls calls)
    {
        if (Interlocked.Increment(ref calls.Rejected) > limits.MaxRejectedCalls)
        {
            calls.Connection.Abort(new ConnectionAbortedException("too many calls on this connection were rejected"));
        }
    }

    /// <summary>Per-connection call counters.</summary>
    internal sealed class AnonymousCalls(ConnectionContext connection)
    {
        public readonly ConnectionContext Connection = connection;
        public int Open;
        public int Rejected;
    }
}
