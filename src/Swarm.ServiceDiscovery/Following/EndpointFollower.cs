// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Client.Internal;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>Watches the cluster state for <see cref="SwarmEndpoints"/>, without logging the same error repeatedly.</summary>
internal sealed class EndpointFollower(SwarmClient client, Action<Action<IClusterCopy>> apply, TimeProvider time, ILogger logger)
    : ClusterMirror(client, time, minDelay: TimeSpan.FromMilliseconds(100), maxDelay: TimeSpan.FromSeconds(5))
{
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, bool> _listedKinds = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _errors = new(StringComparer.Ordinal);

    /// <summary>Completes when the initial cluster state has been loaded.</summary>
    public Task Loaded => _loaded.Task;

    protected override void Apply(Action<IClusterCopy> change) => apply(change);

    protected override void OnListed(string kind)
    {
        if (_errors.TryRemove(kind, out _))
        {
            ServiceDiscoveryLog.WatchResumed(logger, kind);
        }

        if (_listedKinds.TryAdd(kind, true) && _listedKinds.Count == Kinds)
        {
            _loaded.TrySetResult();
        }
    }

    protected override void OnEnded(string kind, string? error)
    {
        if (error is not null && error != _errors.GetValueOrDefault(kind))
        {
            _errors[kind] = error;
            ServiceDiscoveryLog.WatchFailed(logger, kind, error);
        }
    }
}
