// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Wraps a feature's handlers to deny undeclared methods, and to attribute unexpected exceptions to the feature.</summary>
internal sealed class FeatureBinder(ManagerFeature feature, FeatureRoles roles, Action<string, Exception> report) : ServiceBinderBase
{
    private readonly ServerServiceDefinition.Builder _builder = ServerServiceDefinition.CreateBuilder();

    /// <summary>Gets the bound methods that have no roles.</summary>
    public List<string> Undeclared { get; } = [];

    public ServerServiceDefinition Build() => _builder.Build();

    public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, UnaryServerMethod<TIn, TOut>? handler)
    {
        UnaryServerMethod<TIn, TOut> guarded = (request, call) => CallAsync(method, call, () => handler!(request, call));
        Reserve(method).AddMethod(method, guarded);
    }

    public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ClientStreamingServerMethod<TIn, TOut>? handler)
    {
        ClientStreamingServerMethod<TIn, TOut> guarded = (requests, call) => CallAsync(method, call, () => handler!(requests, call));
        Reserve(method).AddMethod(method, guarded);
    }

    public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ServerStreamingServerMethod<TIn, TOut>? handler)
    {
        ServerStreamingServerMethod<TIn, TOut> guarded = (request, responses, call) =>
            StreamAsync(method, call, () => handler!(request, responses, call));
        Reserve(method).AddMethod(method, guarded);
    }

    public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, DuplexStreamingServerMethod<TIn, TOut>? handler)
    {
        DuplexStreamingServerMethod<TIn, TOut> guarded = (requests, responses, call) =>
            StreamAsync(method, call, () => handler!(requests, responses, call));
        Reserve(method).AddMethod(method, guarded);
    }

    private static bool IsBug(Exception error, ServerCallContext call) =>
        error is not (SwarmException or RpcException or OperationCanceledException) && !call.CancellationToken.IsCancellationRequested;

    private ServerServiceDefinition.Builder Reserve(IMethod method)
    {
        roles.Reserve(method.ServiceName, feature);
        roles.MarkBound(method.FullName, feature);
        if (!roles.All.ContainsKey(method.FullName))
        {
            Undeclared.Add(method.FullName);
        }

        return _builder;
    }

    private async Task<T> CallAsync<T>(IMethod method, ServerCallContext call, Func<Task<T>> handler)
    {
        RequireDeclared(method);
        try
        {
            return await handler()
                ?? throw new InvalidOperationException("The handler returned null. Return a response, or throw to reject the call.");
        }
        catch (Exception e) when (IsBug(e, call))
        {
            throw Fail(method, e);
        }
    }

    private async Task StreamAsync(IMethod method, ServerCallContext call, Func<Task> handler)
    {
        RequireDeclared(method);
        try
        {
            await handler();
        }
        catch (Exception e) when (IsBug(e, call))
        {
            throw Fail(method, e);
        }
    }

    // Servers do not check roles for callers on the control socket or in this process.
    private void RequireDeclared(IMethod method)
    {
        if (!roles.All.ContainsKey(method.FullName))
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"Permission denied: feature '{feature.Name}' declares no roles for {method.FullName}. Call FeatureBuilder.AddMethod"
            );
        }
    }

    private SwarmException Fail(IMethod method, Exception error)
    {
        report(method.FullName, error);
        return new SwarmException(SwarmErrorCode.Internal, $"internal error in feature '{feature.Name}'. See the manager's log");
    }
}
