// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListResourcesRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes custom resources. Failed calls throw <see cref="SwarmException"/>. Thread-safe.</summary>
public class ResourceOperations
{
    private const string Unsupported = "the leader does not support custom resources";

    private readonly ApiCalls _calls;
    private readonly StoredResources _stored;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected ResourceOperations()
        : this(TestDoubles.Calls) { }

    internal ResourceOperations(ApiCalls calls)
    {
        _calls = calls;
        _stored = new StoredResources(calls);
    }

    /// <summary>Creates a resource.</summary>
    /// <param name="kind">Defines the resource's types.</param>
    /// <param name="name">Up to 63 lowercase letters, digits, hyphens and underscores.</param>
    /// <param name="spec">The desired state, up to 64 KiB as JSON.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <exception cref="SwarmException">AlreadyExists: the name is in use. InvalidArgument: the name or the size is invalid.</exception>
    /// <exception cref="ArgumentException">The spec would lose data when serialized to JSON.</exception>
    public virtual Task<CustomResource<TSpec, TStatus>> CreateAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        string name,
        TSpec spec,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class => PutAsync(kind, new PutCustomResourceRequest { Name = name }, spec, cancellationToken);

    /// <summary>Replaces a resource's spec, with optimistic concurrency. An identical spec changes nothing.</summary>
    /// <param name="kind">Defines the resource's types.</param>
    /// <param name="resource">The snapshot that the new spec is based on.</param>
    /// <param name="spec">The desired state, up to 64 KiB as JSON.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <exception cref="SwarmException">
    /// OutOfSequence: the generation has changed. NotFound: the resource was removed, even if its name has been reused.
    /// </exception>
    /// <exception cref="ArgumentException">The spec would lose data when serialized to JSON, or the snapshot has no ID.</exception>
    public virtual Task<CustomResource<TSpec, TStatus>> UpdateAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        CustomResource<TSpec, TStatus> resource,
        TSpec spec,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(resource);
        ArgumentException.ThrowIfNullOrEmpty(resource.Id);
        var request = new PutCustomResourceRequest
        {
            Name = resource.Name,
            Id = resource.Id,
            Generation = resource.Generation,
        };
        return PutAsync(kind, request, spec, cancellationToken);
    }

    /// <summary>Requests a resource's deletion. It remains visible until its reconciler has cleaned up.</summary>
    /// <param name="kind">Defines the resource's types.</param>
    /// <param name="name">The name within the kind.</param>
    /// <param name="force">True to skip the cleanup, which leaves behind whatever the reconciler created.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <exception cref="SwarmException">NotFound: the resource does not exist.</exception>
    public virtual Task RemoveAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        string name,
        bool force = false,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        var request = new RemoveCustomResourceRequest
        {
            Kind = kind.Name,
            Name = name,
            Force = force,
        };
        return CallAsync(_calls.CustomResources.RemoveAsync(request, cancellationToken: cancellationToken), Unsupported);
    }

    /// <summary>Gets a resource by name, or null if it does not exist.</summary>
    public virtual async Task<CustomResource<TSpec, TStatus>?> FindAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        string name,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        ArgumentNullException.ThrowIfNull(name);
        return await ListStoredAsync(kind.Name, name, cancellationToken) is [Resource stored] ? kind.Read(stored) : null;
    }

    /// <summary>Lists all resources of a kind, ordered by name.</summary>
    public virtual async Task<IReadOnlyList<CustomResource<TSpec, TStatus>>> ListAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        IReadOnlyList<Resource> stored = await ListStoredAsync(kind.Name, name: null, cancellationToken);
        return [.. stored.Select(kind.Read).OfType<CustomResource<TSpec, TStatus>>().OrderBy(static r => r.Name, StringComparer.Ordinal)];
    }

    /// <summary>Lists the kinds that have at least one resource, ordered by name.</summary>
    public virtual async Task<IReadOnlyList<string>> ListKindsAsync(CancellationToken cancellationToken = default)
    {
        IReadOnlyList<Resource> all = await _stored.ListAsync(new Filters { Kind = CustomResourceData.StoredKind }, cancellationToken);
        return [.. all.Select(static r => CustomResourceData.Identify(r).Kind).Except([""]).Order(StringComparer.Ordinal)];
    }

    /// <summary>Watches the resources of a kind, including their status. Resumes after lost connections and leader changes.</summary>
    /// <param name="kind">Defines the resources' types.</param>
    /// <param name="name">The name of the resource to watch, which need not exist yet, or null to watch all.</param>
    /// <param name="options">By default, the watch first reports all existing resources.</param>
    /// <param name="cancellationToken">Stops the watch.</param>
    public virtual IAsyncEnumerable<ObjectChange<CustomResource<TSpec, TStatus>>> WatchAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        string? name = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        string storedName = CustomResourceData.GetStoredName(kind.Name, name ?? "");
        SelectBy byName = name is null ? new SelectBy { NamePrefix = storedName } : new SelectBy { Name = storedName };
        SelectBy[] filters = [new SelectBy { Kind = CustomResourceData.StoredKind }, byName];
        var scope = new WatchScope<Resource>(ObjectKind.Resource, filters, token => ListStoredAsync(kind.Name, name, token), storedName);
        return ObjectWatch
            .WatchAsync(_calls, _ => Task.FromResult(scope), options, cancellationToken)
            .Where(change => CustomResourceData.Identify(change.Value).Kind == kind.Name)
            .Select(change => new ObjectChange<CustomResource<TSpec, TStatus>>(
                change.Kind,
                kind.Read(change.Value)!,
                change.Previous is null ? null : kind.Read(change.Previous)
            ));
    }

    private async Task<CustomResource<TSpec, TStatus>> PutAsync<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        PutCustomResourceRequest request,
        TSpec spec,
        CancellationToken cancellationToken
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        ArgumentNullException.ThrowIfNull(spec);
        request.Kind = kind.Name;
        request.Spec = kind.SerializeSpec(spec);
        return kind.Read(await CallAsync(_calls.CustomResources.PutAsync(request, cancellationToken: cancellationToken), Unsupported))!;
    }

    private Task<IReadOnlyList<Resource>> ListStoredAsync(string kind, string? name, CancellationToken cancellationToken)
    {
        var filters = new Filters { Kind = CustomResourceData.StoredKind };
        (name is null ? filters.NamePrefixes : filters.Names).Add(CustomResourceData.GetStoredName(kind, name ?? ""));
        return _stored.ListAsync(filters, cancellationToken);
    }

    // The base class splits lists that are too large for one message.
    private sealed class StoredResources(ApiCalls calls) : ObjectOperations<Resource, Filters>(calls, ObjectKind.Resource)
    {
        private protected override async Task<Resource> SendGetAsync(string id, CancellationToken cancellationToken) =>
            (await CallAsync(Control.GetResourceAsync(new() { ResourceId = id }, cancellationToken: cancellationToken))).Resource;

        private protected override async Task<IReadOnlyList<Resource>> SendListAsync(
            Filters filters,
            CancellationToken cancellationToken
        ) => (await CallAsync(Control.ListResourcesAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Resources;

        private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
            (filters.Names, filters.IdPrefixes);
    }
}
