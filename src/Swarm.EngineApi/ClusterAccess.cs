// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.EngineApi;

/// <summary>
/// Gives route handlers access to the cluster. Only managers can read or modify it; other nodes return the Docker error that matches their
/// state. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Control API calls go through <see cref="Client"/>, which skips serialization but clones each request to protect stored objects,
/// checks its size and routes it to the leader. The requests are safe to treat as <see cref="DirectRequests"/> because their strings and
/// bytes come from stored objects or were decoded from HTTP and JSON.</para>
/// <para>Reads use this manager's stored objects without copying, because clients poll large lists five times per second. They use the
/// control API only for computed or redacted data: statuses, and the cluster object without its keys.</para>
/// </remarks>
internal sealed class ClusterAccess(SwarmNode node, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, ListQueue> _lists = new(StringComparer.Ordinal);

    /// <summary>Gets the local node, which is also used to create, join, unlock and leave clusters.</summary>
    public SwarmNode Node => node;

    /// <summary>Gets the underlying client. Routes should use <see cref="GetClient"/>, which checks that this node is a manager.</summary>
    public SwarmClient Client { get; } =
        new(new CallOrigin("Docker API").AddTo(node.Client.Invoker).Intercept(new DirectRequests()), time, Timeout.InfiniteTimeSpan);

    /// <summary>Gets whether this node can read and change the cluster.</summary>
    public bool IsManager => NodeStates.FindProblem(node.Status) is null;

    /// <summary>
    /// Gets the raw control API client. Use it for writes, which must carry the object version that the caller read. Let its errors
    /// propagate unchanged.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public Control.ControlClient Control => RequireManager(field ??= new(Client.Invoker));

    /// <summary>Gets this node's manager.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmManager Manager => RequireManager(node).Manager ?? throw EngineApiException.Unavailable(NodeStates.Starting);

    /// <summary>Gets a client for data outside the store and for changes that take several calls.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmClient GetClient(EngineRequest request) =>
        request.AcceptsStaleReads
            ? RequireManager(Client).AllowStaleReads(noLeaderSince => request.MarkResponseStale(time.GetUtcNow() - noLeaderSince))
            : RequireManager(Client);

    /// <summary>Reads the cluster state, including all previously acknowledged writes unless the caller accepts stale reads.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public async Task<StoreView> ReadAsync(EngineRequest request)
    {
        SwarmManager manager = Manager;
        if (request.AcceptsStaleReads)
        {
            // This call waits for an election. If no leader emerges, it marks the response as stale, or fails if this manager has no state.
            await GetClient(request).Clusters.ListAsync(cancellationToken: request.Aborted);
        }

        return request.IsResponseStale ? manager.Writer.Committed : await manager.ReadAsync(request.Aborted);
    }

    /// <summary>Like <see cref="ReadAsync"/>, but also waits for a turn to build a list of the given kind of object.</summary>
    public async Task<StoreView> ReadForListAsync(EngineRequest request, string kind)
    {
        // Read first, so that an election is not reported as an overload.
        StoreView state = await ReadAsync(request);
        await _lists.GetOrAdd(kind, _ => new ListQueue(time)).EnterAsync(request.Http);
        return state;
    }

    /// <summary>
    /// Reads the cluster state, or returns null on a worker or when there is no leader so that the local engine remains usable.
    /// </summary>
    public async Task<StoreView?> TryReadAsync(EngineRequest request)
    {
        try
        {
            return IsManager ? await ReadAsync(request) : null;
        }
        catch (SwarmException)
        {
            return null;
        }
    }

    /// <summary>Finds the object identified by the <c>id</c> route value.</summary>
    /// <exception cref="EngineApiException">This node is not a manager, or the route value does not match exactly one object.</exception>
    public async Task<T> FindAsync<T>(EngineRequest request, string kind)
        where T : class, IStoreObject => ClusterObjects.Find<T>(await ReadAsync(request), kind, request.Path("id"));

    /// <summary>Gets a function that fills in a node's manager status, which is not kept in the store.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public async Task<Func<Node, Node>> GetStatusesAsync(EngineRequest request)
    {
        SwarmManager manager = Manager;
        if (manager.Writer.IsLeading)
        {
            return manager.ManagerStatuses.WithManagerStatus;
        }

        // Only the leader knows which managers are reachable.
        IReadOnlyList<Node> managers = await GetClient(request).Nodes.ListAsync(new() { Roles = { NodeRole.Manager } }, request.Aborted);
        Dictionary<string, ManagerStatus> statuses = managers
            .Where(static n => n.ManagerStatus is not null)
            .ToDictionary(static n => n.Id, static n => n.ManagerStatus, StringComparer.Ordinal);
        return stored =>
        {
            Node current = statuses.TryGetValue(stored.Id, out ManagerStatus? status) ? stored.WithManagerStatus(status) : stored;

            // The docker CLI doesn't show the stale-read headers, so signal staleness by reporting the node's status as unknown.
            return request.IsResponseStale ? current.WithStatus(new NodeStatus { Addr = stored.Status?.Addr ?? "" }) : current;
        };
    }

    private T RequireManager<T>(T value) =>
        NodeStates.FindProblem(node.Status) is { } problem ? throw EngineApiException.Unavailable(problem) : value;
}
