// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Rejects requests to create something durable while the only manager has no volume. Runs, temporary sandboxes, the secrets, configs and
/// networks that they use, and services that the application declares at each start are allowed. Thread-safe.
/// </summary>
internal sealed class TemporaryStateGuard(SwarmManager manager, string directory) : Interceptor
{
    /// <summary>Returns a manager's services, guarded if its node needs that.</summary>
    public static IReadOnlyList<ServerServiceDefinition> AddTo(
        IReadOnlyList<ServerServiceDefinition> services,
        SwarmManager manager,
        NodeContext context
    )
    {
        if (!context.Dependencies.Storage.RefusesDurableState)
        {
            return services;
        }

        var guard = new TemporaryStateGuard(manager, context.Dependencies.ManagerState.Path);
        return [.. services.Select(service => service.With(guard))];
    }

    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        Check(DescribeDurable(request));
        return continuation(request, context);
    }

    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        Check(typeof(TRequest) == typeof(RestoreRequest) ? "the restored objects" : null);
        return continuation(requestStream, context);
    }

    private static string? DescribeDurable(object request) =>
        request switch
        {
            CreateServiceRequest create when !HasLabel(create.Spec?.Annotations, ScaledReplicas.DeclarationLabel) => "the service",
            CreateConfigRequest create when HasLabel(create.Spec?.Annotations, DataVersion.SharedLabel) => "the shared config",
            CreateSandboxRequest create when create.Spec?.SuspendAfter is not null => "the workspace",
            SetSandboxPoolRequest pool when pool.Spec?.SuspendAfter is not null => "the pool's workspaces",
            CreateVolumeRequest => "the cluster volume",
            CreateResourceRequest or PutCustomResourceRequest => "the resource",
            _ => null,
        };

    private static bool HasLabel(Annotations? annotations, string label) => annotations?.Labels.ContainsKey(label) == true;

    private void Check(string? durable)
    {
        if (durable is not null && manager.Consensus.Members.All.Count == 1)
        {
            throw StateStorage.CreateRefusal(directory, durable);
        }
    }
}
