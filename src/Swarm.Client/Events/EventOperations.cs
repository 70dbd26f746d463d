// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>Reads the events of the cluster. Thread-safe.</summary>
public class EventOperations
{
    private static readonly ObjectKind[] _kinds =
    [
        ObjectKind.Cluster,
        ObjectKind.Node,
        ObjectKind.Network,
        ObjectKind.Volume,
        ObjectKind.Secret,
        ObjectKind.Config,
        ObjectKind.Service,
        ObjectKind.Task,
    ];

    private readonly ApiCalls _calls;
    private readonly SwarmClient _client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected EventOperations()
        : this(TestDoubles.Calls, new SwarmClient(TestDoubles.Invoker)) { }

    internal EventOperations(ApiCalls calls, SwarmClient client)
    {
        _calls = calls;
        _client = client;
    }

    /// <summary>
    /// Reports what happens to services, tasks, nodes and other objects, in the order of the changes. Continues after a lost connection and
    /// after a change of the leader.
    /// </summary>
    /// <param name="options">
    /// The options. Default: all default values. Objects that already exist are never reported, but <c>ExistingReported</c> shows when the
    /// watch is open.
    /// </param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The events. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// No manager was reachable for too long, or the client does not have the permission.
    /// </exception>
    public virtual async IAsyncEnumerable<ClusterEvent> WatchAsync(
        ObjectWatchOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        options ??= new ObjectWatchOptions();

        // The names of tasks need the existing nodes and services.
        var watch = new ObjectWatchOptions
        {
            IncludeExisting = true,
            ReconnectTimeout = options.ReconnectTimeout,
            ExistingReported = options.ExistingReported,
        };
        var nodes = new Dictionary<string, string>(StringComparer.Ordinal);
        var services = new Dictionary<string, Service>(StringComparer.Ordinal);
        await foreach (ObjectChange<IStoreObject> change in ObjectWatch.WatchAsync(_calls, FindAsync, watch, cancellationToken))
        {
            if (change.Value is Node node)
            {
                nodes[node.Id] = NameText.Of(node);
            }
            else if (change.Value is Service service)
            {
                services[service.Id] = service;
            }

            foreach (ClusterEvent found in EventDescriber.Describe(change, nodes, services, _calls.Time.GetUtcNow()))
            {
                yield return found;
            }

            if (change.Kind == ObjectChangeKind.Removed)
            {
                nodes.Remove(change.Value.Id);
                services.Remove(change.Value.Id);
            }
        }
    }

    private Task<WatchScope<IStoreObject>> FindAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new WatchScope<IStoreObject>(ObjectKind.Service, [], ListAsync) { Kinds = _kinds });

    private async Task<IReadOnlyList<IStoreObject>> ListAsync(CancellationToken cancellationToken) =>
        [
            .. await _client.Clusters.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Nodes.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Networks.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Volumes.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Secrets.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Configs.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Services.ListAsync(cancellationToken: cancellationToken),
            .. await _client.Tasks.ListAsync(cancellationToken: cancellationToken),
        ];
}
