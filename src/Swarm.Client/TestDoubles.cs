// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>Dependencies for the constructors that test doubles use. A call that would reach the cluster throws a clear error.</summary>
internal static class TestDoubles
{
    public static CallInvoker Invoker { get; } = new ThrowingInvoker();

    public static ApiCalls Calls { get; } = new(Invoker);

    public static TaskOperations Tasks => new(Calls);

    public static NotSupportedException NotOverridden() =>
        new("This test double is not connected to a cluster. Override every member that the test uses.");

    private sealed class ThrowingInvoker : CallInvoker
    {
        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw NotOverridden();

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw NotOverridden();

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw NotOverridden();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw NotOverridden();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw NotOverridden();
    }
}
