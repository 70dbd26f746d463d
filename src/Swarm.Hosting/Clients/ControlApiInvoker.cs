// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Sends each call of the application to the manager that the node can use at that time: its own manager part, or another manager. If there
/// is none, the calls fail. Calls are thread-safe. The other members are used in the node's mailbox.
/// </summary>
#pragma warning disable CA1001 // CloseAsync disposes the connection.
internal sealed class ControlApiInvoker(NodeContext context, Func<CallInvoker?> own, KnownManagers managers, NodeTelemetry telemetry)
    : CallInvoker
#pragma warning restore CA1001
{
    private volatile ClusterConnection? _others;

    /// <summary>Gets the calls to the other managers, also while the node stops. Null if there are none.</summary>
    public CallInvoker? Others => managers.Others.Count > 0 ? _others?.Invoker : null;

    /// <summary>Allows calls to other managers, with the certificate of the node in its current cluster.</summary>
    public void Open() => _others = new ClusterConnection(context.CreateConnector(), () => managers.Others);

    /// <summary>Closes the connections to other managers.</summary>
    public ValueTask CloseAsync() => Interlocked.Exchange(ref _others, null)?.DisposeAsync() ?? ValueTask.CompletedTask;

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Require().BlockingUnaryCall(method, host, options, request);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Require().AsyncUnaryCall(method, host, options, request);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Require().AsyncServerStreamingCall(method, host, options, request);

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => Require().AsyncClientStreamingCall(method, host, options);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => Require().AsyncDuplexStreamingCall(method, host, options);

    // The other managers accept the calls of a worker only if the cluster allows them.
    private CallInvoker Require()
    {
        if (own() is { } ownInvoker)
        {
            return ownInvoker;
        }

        if (telemetry.Phase == SwarmNodePhase.Running && Others is { } otherInvoker)
        {
            return otherInvoker;
        }

        throw new SwarmException(
            SwarmErrorCode.Unavailable,
            "the node is not running, so it cannot send requests to the cluster. Start the host first, or wait for ApplicationStarted. "
                + "If the host is stopping, end the program without more requests"
        );
    }
}
