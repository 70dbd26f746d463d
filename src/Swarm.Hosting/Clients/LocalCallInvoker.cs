// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Sends each call to the manager that the node can use at that time. If there is none, the calls fail. Thread-safe.
/// </summary>
/// <param name="current">Returns the call invoker for a manager. Null if the node is not running.</param>
internal sealed class LocalCallInvoker(Func<CallInvoker?> current) : CallInvoker
{
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        Require().BlockingUnaryCall(method, host, options, request);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        Require().AsyncUnaryCall(method, host, options, request);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        Require().AsyncServerStreamingCall(method, host, options, request);

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        Require().AsyncClientStreamingCall(method, host, options);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        Require().AsyncDuplexStreamingCall(method, host, options);

    private CallInvoker Require() => current()
        ?? throw new SwarmException(
            SwarmErrorCode.Unavailable,
            "the node is not running, so it cannot send requests to the cluster. Start the host first. "
                + "If the host is stopping, end the program without more requests");
}
