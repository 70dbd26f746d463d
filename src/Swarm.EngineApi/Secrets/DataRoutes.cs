// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Store;

namespace Swarm.EngineApi.Secrets;

/// <summary>Base class for the secret and config routes, which differ only in their message types.</summary>
internal abstract class DataRoutes<T, TSpec>(ClusterAccess cluster, string kind, params string[] filterKeys)
    where T : class, IStoreObject
    where TSpec : DockerConfigSpec, new()
{
    protected ClusterAccess Cluster => cluster;

    public static void Map<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TRoutes>(
        RouteGroup<TRoutes> routes,
        string path
    )
        where TRoutes : DataRoutes<T, TSpec>
    {
        routes.Get(path, static (r, request) => r.ListAsync(request));
        routes.Get(path + "/{id}", static (r, request) => r.GetAsync(request));
        routes.Post(path + "/create", static (r, request) => r.CreateAsync(request));
        routes.Post(path + "/{id}/update", static (r, request) => r.UpdateAsync(request));
        routes.Delete(path + "/{id}", static (r, request) => r.RemoveAsync(request));
    }

    /// <summary>Converts a spec, except for its name and labels.</summary>
    protected abstract TSpec ToDocker(T stored);

    protected abstract ByteString GetData(T stored);

    protected abstract bool IsUsed(IStoreReader state, string id);

    protected abstract Task<string> CreateAsync(TSpec sent, Annotations annotations, CancellationToken aborted);

    protected abstract Task UpdateAsync(string id, ObjectVersion version, TSpec sent, Annotations annotations, CancellationToken aborted);

    protected abstract Task RemoveAsync(string id, CancellationToken aborted);

    protected abstract Task RemoveOldVersionsAsync(string id, EngineRequest request);

    private DockerData<TSpec> ToResponse(T stored, string name)
    {
        TSpec spec = ToDocker(stored);
        spec.Name = name;
        spec.Labels = ObjectMapping.CopyMap(VersionNames.GetAnnotations(stored)?.Labels);
        return new DockerData<TSpec> { Spec = spec }.WithIdAndTimes(stored);
    }

    private async Task GetAsync(EngineRequest request)
    {
        IStoreReader state = await cluster.ReadAsync(request);
        T stored = VersionNames.Find<T>(state, kind, request.Path("id"));
        await request.WriteAsync(ToResponse(stored, VersionNames.Get(state, stored)));
    }

    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters(filterKeys);
        IStoreReader state = await cluster.ReadForListAsync(request, kind);
        List<DockerData<TSpec>> list =
        [
            .. ClusterObjects
                .InOrder(state.All<T>())
                .Select(stored => (Stored: stored, Name: VersionNames.Get(state, stored)))
                .Where(o =>
                    ClusterObjects.Matches(filters, o.Stored.Id, o.Name, VersionNames.GetAnnotations(o.Stored))
                    && filters.Matches("names", o.Name)
                )
                .Select(o => ToResponse(o.Stored, o.Name)),
        ];
        await request.WriteAsync(list);
    }

    private async Task CreateAsync(EngineRequest request)
    {
        TSpec sent = await request.ReadAsync<TSpec>();
        if (sent.Templating is not null && request.Version < new Version(1, 37))
        {
            // A client this old couldn't read the setting back.
            throw EngineApiException.BadRequest($"{kind} templating is not supported on the specified API version: {request.Version}");
        }

        string id = await CreateAsync(sent, ObjectMapping.ToAnnotations(sent.Name, sent.Labels), request.Aborted);
        await request.WriteAsync(new DockerCreated { Id = id }, StatusCodes.Status201Created);
    }

    private async Task UpdateAsync(EngineRequest request)
    {
        TSpec sent = await request.ReadAsync<TSpec>();
        var version = new ObjectVersion { Index = request.ObjectVersion(kind) };
        IStoreReader state = await cluster.ReadAsync(request);
        T stored = VersionNames.Find<T>(state, kind, request.Path("id"));
        Annotations? current = VersionNames.GetAnnotations(stored);
        Annotations next = ObjectMapping.ToAnnotations(sent.Name, sent.Labels);
        VersionNames.Restore(state, stored, next);
        bool hasNewData = sent.Data is { Length: > 0 } data && !GetData(stored).Span.SequenceEqual(data);
        if (hasNewData && stored.Meta?.Version?.Index == version.Index && VersionNames.CanChange(current, next))
        {
            DataVersion.GetNext(VersionNames.GetVersions<T>(state, DataVersion.Of(current).Name)).ApplyTo(next);
            await CreateAsync(sent, next, request.Aborted);
            await RemoveOldVersionsAsync(stored.Id, request);
        }
        else
        {
            await UpdateAsync(stored.Id, version, sent, next, request.Aborted);
        }

        await request.WriteEmptyAsync();
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        IStoreReader state = await cluster.ReadAsync(request);
        string reference = request.Path("id");
        T stored = VersionNames.Find<T>(state, kind, reference);

        // Removing by name removes all versions; otherwise the previous version would inherit the name. Versions in use go first, so the
        // request fails before anything is deleted.
        IReadOnlyList<T> versions = VersionNames.GetVersions<T>(state, reference);
        IEnumerable<T> removed = versions.Contains(stored) ? versions.OrderByDescending(v => IsUsed(state, v.Id)) : [stored];
        foreach (T version in removed)
        {
            await RemoveAsync(version.Id, request.Aborted);
        }

        await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
    }
}
