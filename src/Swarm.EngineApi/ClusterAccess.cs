// SPDX-License-Identifier: Apache-2.0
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
/// Connects the routes with the cluster. Only a manager can read and change it. Other nodes return Docker's error for their state.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <para>All calls of the control API use <see cref="Client"/>, which passes objects, not bytes. Such a call copies its request, so no stored
/// object can change. It also checks the size of the request, and reaches the leader. The requests are safe as <see cref="DirectRequests"/>:
/// their texts and bytes come from stored objects, or were decoded from HTTP and JSON.</para>
/// <para>Reads use the stored objects of this manager without a copy, because waiting clients request large lists five times per second. They
/// use the control API only for what it computes or hides: statuses, and the cluster without its keys.</para>
/// </remarks>
internal sealed class ClusterAccess(SwarmNode node, TimeProvider time)
{
    /// <summary>Gets the node. It also creates, joins, unlocks and leaves clusters.</summary>
    public SwarmNode Node => node;

    /// <summary>Gets the client for all calls. It does not check that this node is a manager, so routes use <see cref="GetClient"/>.</summary>
    public SwarmClient Client { get; } = new(new CallOrigin("Docker API").AddTo(node.Client.Invoker).Intercept(new DirectRequests()), time);

    /// <summary>Gets whether this node can read and change the cluster.</summary>
    public bool IsManager => NodeStates.FindProblem(node.Status) is null;

    /// <summary>
    /// Gets the control API. Use it for changes, because each request contains the version that the client read. Do not convert its errors.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public Control.ControlClient Control => RequireManager(field ??= new(Client.Invoker));

    /// <summary>Gets the manager part of this node.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmManager Manager => RequireManager(node).Manager ?? throw EngineApiException.Unavailable(NodeStates.Starting);

    /// <summary>Gets a client for everything that is not in the stored state, and for changes that need several calls.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmClient GetClient(EngineRequest request) =>
        request.AcceptsEarlierState
            ? RequireManager(Client).AcceptEarlierState(noLeaderSince => request.MarkEarlierState(time.GetUtcNow() - noLeaderSince))
            : RequireManager(Client);

    /// <summary>
    /// Reads the state of the cluster. It includes all changes that a manager acknowledged before, except if the client accepts an earlier
    /// state.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public async Task<StoreView> ReadAsync(EngineRequest request)
    {
        SwarmManager manager = Manager;
        if (request.AcceptsEarlierState)
        {
            // This call waits for an election. If there is still no leader, it marks the response, or fails if this manager has no state.
            await GetClient(request).Clusters.ListAsync(cancellationToken: request.Aborted);
        }

        return request.HasEarlierState ? manager.Writer.Committed : await manager.ReadAsync(request.Aborted);
    }

    /// <summary>Reads the state of the cluster. Null on workers, and if the cluster has no leader. Users can then still use their engine.</summary>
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

    /// <summary>Finds the object that the part <c>id</c> of the path names.</summary>
    /// <exception cref="EngineApiException">This node is not a manager, or the path does not name exactly one object.</exception>
    public async Task<T> FindAsync<T>(EngineRequest request, string kind)
        where T : class, IStoreObject => ClusterObjects.Find<T>(await ReadAsync(request), kind, request.Path("id"));

    /// <summary>Gets a function that adds the status of managers to nodes. It is not part of the stored state.</summary>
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

            // The docker command does not show the headers of an earlier state, but it shows this.
            return request.HasEarlierState ? current.WithStatus(new NodeStatus { Addr = stored.Status?.Addr ?? "" }) : current;
        };
    }

    private T RequireManager<T>(T value) =>
        NodeStates.FindProblem(node.Status) is { } problem ? throw EngineApiException.Unavailable(problem) : value;
}
