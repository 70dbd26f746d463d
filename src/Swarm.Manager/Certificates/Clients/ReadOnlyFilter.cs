// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// A server interceptor that redacts join tokens, <see cref="HiddenValues"/> and private payloads from responses to read-only clients. A
/// join token would let such a client add a manager, and specs often contain passwords. Thread-safe.
/// </summary>
internal sealed class ReadOnlyFilter(SwarmManager manager) : Interceptor
{
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    ) => IsReadOnly(context) ? FilterAsync(continuation(request, context)) : continuation(request, context);

    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    ) => continuation(request, IsReadOnly(context) ? new FilteredWriter<TResponse>(this, responseStream) : responseStream, context);

    private static bool IsReadOnly(ServerCallContext context) => context.GetCaller().Role == CallerRole.ReadOnlyClient;

    private async Task<T> FilterAsync<T>(Task<T> call)
    {
        T response = await call;
        if (response is SandboxInfo sandbox)
        {
            return (T)(object)HiddenValues.Remove(sandbox);
        }

        Filter(response);
        return response;
    }

    // The response is created per call and is safe to modify. The objects in it may belong to the store, so replace them with copies.
    private void Filter<T>(T response)
    {
        switch (response)
        {
            case GetClusterResponse one:
                one.Cluster = WithoutCredentials(one.Cluster);
                break;
            case ListClustersResponse many:
                ReplaceAll(many.Clusters, WithoutCredentials);
                break;
            case GetServiceResponse one:
                one.Service = WithoutCredentials(one.Service);
                break;
            case ListServicesResponse many:
                ReplaceAll(many.Services, WithoutCredentials);
                break;
            case GetTaskResponse one:
                one.Task = WithoutCredentials(one.Task);
                break;
            case ListTasksResponse many:
                ReplaceAll(many.Tasks, WithoutCredentials);
                break;
            case GetResourceResponse one:
                one.Resource = WithoutPrivateData(one.Resource);
                break;
            case ListResourcesResponse many:
                ReplaceAll(many.Resources, WithoutPrivateData);
                break;
            case GetVolumeResponse one:
                one.Volume = WithoutCredentials(one.Volume);
                break;
            case ListVolumesResponse many:
                ReplaceAll(many.Volumes, WithoutCredentials);
                break;
            case ListSandboxesResponse many:
                ReplaceAll(many.Sandboxes, HiddenValues.Remove);
                break;
            case WatchMessage watch:
                foreach (WatchMessage.Types.Event change in watch.Events)
                {
                    FilterObject(change.Object);
                    FilterObject(change.OldObject);
                }

                break;
        }
    }

    private void FilterObject(Api.Objects.Object? o)
    {
        if (o?.Cluster is { } cluster)
        {
            o.Cluster = WithoutCredentials(cluster);
        }
        else if (o?.Service is { } service)
        {
            o.Service = WithoutCredentials(service);
        }
        else if (o?.Task is { } task)
        {
            o.Task = WithoutCredentials(task);
        }
        else if (o?.Volume is { } volume)
        {
            o.Volume = WithoutCredentials(volume);
        }
        else if (o?.Resource is { } resource)
        {
            o.Resource = WithoutPrivateData(resource);
        }
    }

    private Resource WithoutPrivateData(Resource resource)
    {
        if (resource.Kind != ServiceRevisions.Kind)
        {
            return manager.Kinds.WithoutPrivateData(manager.Writer.Committed, resource);
        }

        ServiceRevision? revision = ServiceRevisions.Read(resource)?.Clone();
        revision?.Spec = HiddenValues.Remove(revision.Spec);
        return resource.WithPayload(revision is null ? null : Payloads.Pack(revision));
    }

    private static void ReplaceAll<T>(RepeatedField<T> objects, Func<T, T> replace)
    {
        for (int i = 0; i < objects.Count; i++)
        {
            objects[i] = replace(objects[i]);
        }
    }

    private static Cluster WithoutCredentials(Cluster cluster)
    {
        TaskDefaults? defaults = cluster.Spec?.TaskDefaults;
        return cluster
            .WithRootCa(cluster.RootCa?.WithJoinTokens(null))
            .WithSpec(cluster.Spec?.WithTaskDefaults(defaults?.WithLogDriver(HiddenValues.Remove(defaults.LogDriver))));
    }

    private static Service WithoutCredentials(Service service) =>
        service.WithSpec(HiddenValues.Remove(service.Spec)).WithPreviousSpec(HiddenValues.Remove(service.PreviousSpec));

    private static Volume WithoutCredentials(Volume volume) => volume.WithSpec(HiddenValues.Remove(volume.Spec));

    private static ClusterTask WithoutCredentials(ClusterTask task) =>
        task.WithSpec(HiddenValues.Remove(task.Spec)).WithLogDriver(HiddenValues.Remove(task.LogDriver));

    private sealed class FilteredWriter<T>(ReadOnlyFilter filter, IServerStreamWriter<T> inner) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => inner.WriteOptions;
            set => inner.WriteOptions = value;
        }

        public Task WriteAsync(T message)
        {
            filter.Filter(message);
            return inner.WriteAsync(message);
        }

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            filter.Filter(message);
            return inner.WriteAsync(message, cancellationToken);
        }
    }
}
