// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>Streams cluster events. Thread-safe.</summary>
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

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected EventOperations()
        : this(TestDoubles.Calls, new SwarmClient(TestDoubles.Invoker)) { }

    internal EventOperations(ApiCalls calls, SwarmClient client)
    {
        _calls = calls;
        _client = client;
    }

    /// <summary>
    /// Streams events for services, tasks, nodes and other objects, in order. Resumes after a disconnect or leader change.
    /// </summary>
    /// <param name="options">
    /// The watch options, or null for the defaults. Existing objects are never reported, but <c>ExistingReported</c> still signals when the
    /// watch is established.
    /// </param>
    /// <param name="cancellationToken">Stops the watch.</param>
    /// <returns>A stream of events that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The managers were unreachable for too long, or the client lacks permission.</exception>
    public virtual async IAsyncEnumerable<ClusterEvent> WatchAsync(
        ObjectWatchOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        options ??= new ObjectWatchOptions();

        // Existing nodes and services are needed to name tasks.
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
