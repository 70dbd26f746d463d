// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// A server interceptor that redacts join tokens, registry credentials and private payloads from responses to read-only clients. A join
/// token would let such a client add a manager, and credentials would let it replace service images. Thread-safe.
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
        Filter(response);
        return response;
    }

    // The response is created per call and is safe to modify. The objects in it may belong to the store, so replace them with copies.
    private void Filter<T>(T response)
    {
        switch (response)
        {
            case GetClusterResponse one:
                one.Cluster = WithoutTokens(one.Cluster);
                break;
            case ListClustersResponse many:
                ReplaceAll(many.Clusters, WithoutTokens);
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
            o.Cluster = WithoutTokens(cluster);
        }
        else if (o?.Service is { } service)
        {
            o.Service = WithoutCredentials(service);
        }
        else if (o?.Task is { } task)
        {
            o.Task = WithoutCredentials(task);
        }
        else if (o?.Resource is { } resource)
        {
            o.Resource = WithoutPrivateData(resource);
        }
    }

    private Resource WithoutPrivateData(Resource resource) => manager.Kinds.WithoutPrivateData(manager.Writer.Committed, resource);

    private static void ReplaceAll<T>(RepeatedField<T> objects, Func<T, T> replace)
    {
        for (int i = 0; i < objects.Count; i++)
        {
            objects[i] = replace(objects[i]);
        }
    }

    private static Cluster WithoutTokens(Cluster cluster) =>
        cluster.RootCa is { } root ? cluster.WithRootCa(root.WithJoinTokens(null)) : cluster;

    private static Service WithoutCredentials(Service service) =>
        service.WithSpec(WithoutCredentials(service.Spec)).WithPreviousSpec(WithoutCredentials(service.PreviousSpec));

    private static ServiceSpec? WithoutCredentials(ServiceSpec? spec) => spec?.WithTask(SpecNormalizer.WithoutPullOptions(spec.Task));

    private static ClusterTask WithoutCredentials(ClusterTask task) => task.WithSpec(SpecNormalizer.WithoutPullOptions(task.Spec));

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
