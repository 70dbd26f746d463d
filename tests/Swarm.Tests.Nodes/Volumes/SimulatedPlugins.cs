// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Tests;

/// <summary>A node's volume plugin, which calls the simulated storage system directly rather than over the network.</summary>
/// <param name="storage">The storage system.</param>
/// <param name="node">The node's ID in the storage system.</param>
/// <param name="zone">The node's zone, or an empty string for none.</param>
internal sealed class SimulatedPlugins(SimulatedStorage storage, string node, string zone) : CallInvoker, IVolumePlugins
{
    private const string OnlyUnary = "Storage plugins support only unary calls.";

    public IReadOnlyList<string> Names { get; } = [SimulatedStorage.PluginName];

    public bool RequiresDirectories => false;

    public CallInvoker? Find(string name) => name == SimulatedStorage.PluginName ? this : null;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        Task<TResponse> response;
        try
        {
            response = Task.FromResult((TResponse)storage.Handle(node, zone, request));
        }
        catch (RpcException e)
        {
            response = Task.FromException<TResponse>(e);
        }

        return new AsyncUnaryCall<TResponse>(
            response,
            Task.FromResult(new Metadata()),
            static () => Status.DefaultSuccess,
            static () => [],
            static () => { }
        );
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => (TResponse)storage.Handle(node, zone, request);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new NotSupportedException(OnlyUnary);

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException(OnlyUnary);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException(OnlyUnary);
}
