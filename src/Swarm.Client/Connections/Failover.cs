// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Decides whether a failed call can be retried on another manager, and builds the error when all managers fail.</summary>
internal static class Failover
{
    /// <summary>The header that marks a call to a feature's method as a read. A client knows only the policies in Swarm.Api.</summary>
    public const string ReadHeader = "swarm-read";

    /// <summary>Checks whether a call is read-only and therefore safe to retry.</summary>
    public static bool IsRead(IMethod method, CallOptions options) =>
        MethodPolicy.Of(method.FullName).IsRead || options.Headers?.Get(ReadHeader) is not null;

    /// <summary>Checks whether a failed call can be retried on the next manager.</summary>
    /// <param name="error">The error from the current manager.</param>
    /// <param name="isRead">True if the call is read-only.</param>
    public static bool CanRetry(RpcException error, bool isRead) =>
        RpcErrors.Classify(error) == CallFailure.NotSent
        || GetCode(error) switch
        {
            SwarmErrorCode.NotLeader => true,

            // The certificate was rejected during the handshake. Another manager may have the correct clock or root certificate.
            SwarmErrorCode.Unauthenticated => RpcErrors.IsTransportError(error),

            // The other managers forward to the same leader, so trying them would multiply the load.
            SwarmErrorCode.Unavailable when RpcErrors.ToSwarmException(error).Reason == LoadShedding.Reason => false,
            SwarmErrorCode.Unavailable => isRead || CallRetry.HasNoLeader(RpcErrors.ToSwarmException(error)),
            _ => false,
        };

    /// <summary>Checks whether subsequent calls should start with another manager.</summary>
    public static bool IsManagerLost(RpcException error) =>
        CanRetry(error, isRead: true) || error.StatusCode == StatusCode.DeadlineExceeded;

    /// <summary>Creates the exception for a call that no manager accepted.</summary>
    /// <param name="errors">The error from each manager, in order. Must not be empty.</param>
    public static RpcException Aggregate(IReadOnlyList<RpcException> errors)
    {
        if (errors.Count == 1)
        {
            return errors[0];
        }

        // A certificate error is more informative than an unreachable manager.
        RpcException shown = errors.FirstOrDefault(static e => GetCode(e) == SwarmErrorCode.Unauthenticated) ?? errors[^1];
        SwarmException cause = RpcErrors.ToSwarmException(shown);
        var all = new SwarmException(
            cause.Code,
            $"none of the {errors.Count} managers accepted the call. One of the errors: {cause.Message}",
            cause
        )
        {
            Reason = cause.Reason,
        };
        return new RpcException(new Status(RpcErrors.ToStatusCode(all.Code), all.Message, all));
    }

    private static SwarmErrorCode GetCode(RpcException error) => RpcErrors.ToSwarmException(error).Code;
}

/// <summary>Sends calls to a manager, failing over to the next one when it is safe to do so. Thread-safe.</summary>
internal sealed class FailoverCallInvoker(ClusterConnection cluster) : CallInvoker
{
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        using AsyncUnaryCall<TResponse> call = AsyncUnaryCall(method, host, options, request);
        return call.ResponseAsync.GetAwaiter().GetResult();
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        var call = new FailoverCall<TResponse>(cluster, Failover.IsRead(method, options), invoker =>
            invoker.AsyncUnaryCall(method, host, options, request)
        );
        return new AsyncUnaryCall<TResponse>(call.RunAsync(), call.Headers, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        var stream = new FailoverStream<TResponse>(cluster, Failover.IsRead(method, options), invoker =>
            invoker.AsyncServerStreamingCall(method, host, options, request)
        );
        return new AsyncServerStreamingCall<TResponse>(stream, stream.Headers, stream.GetStatus, stream.GetTrailers, stream.Dispose);
    }

    // Request streams cannot be replayed, so these calls use only the current manager.
    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => cluster.Connect(cluster.GetOrder()[0]).AsyncClientStreamingCall(method, host, options);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    )
    {
        if (!method.FullName.StartsWith("/swarm.ext.v1.TaskStreams/Open", StringComparison.Ordinal))
        {
            return cluster.Connect(cluster.GetOrder()[0]).AsyncDuplexStreamingCall(method, host, options);
        }

        // The client writes nothing before the manager's first message, so until then this call can fail over like a read.
        AsyncDuplexStreamingCall<TRequest, TResponse>? call = null;
        var stream = new FailoverStream<TResponse>(cluster, isRead: true, invoker =>
        {
            call = invoker.AsyncDuplexStreamingCall(method, host, options);
            return new(call.ResponseStream, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
        });
        var requests = new Substream<TResponse, TRequest>(request => call!.RequestStream.WriteAsync(request));
        return new(requests, stream, stream.Headers, stream.GetStatus, stream.GetTrailers, stream.Dispose);
    }
}
