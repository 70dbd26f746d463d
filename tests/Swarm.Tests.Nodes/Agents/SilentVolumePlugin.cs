// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Tests.Agents;

/// <summary>Adds a storage plugin whose calls never complete, even when canceled.</summary>
/// <param name="others">The node's other plugins.</param>
internal sealed class SilentVolumePlugin(IVolumePlugins others) : CallInvoker, IVolumePlugins
{
    private const string PluginName = "silent";

    public IReadOnlyList<string> Names { get; } = [PluginName, .. others.Names];

    public bool RequiresDirectories => others.RequiresDirectories;

    public CallInvoker? Find(string name) => name == PluginName ? this : others.Find(name);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) =>
        new(
            new TaskCompletionSource<TResponse>().Task,
            Task.FromResult(new Metadata()),
            static () => Status.DefaultSuccess,
            static () => [],
            static () => { }
        );

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException();
}
