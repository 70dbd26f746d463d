// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Client.Internal;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>
/// Watches the cluster state for <see cref="SwarmEndpoints"/>, and logs each error once for all of its watches. Thread-safe.
/// </summary>
internal sealed class EndpointFollower(SwarmClient client, Action<Action<IClusterCopy>> apply, TimeProvider time, ILogger logger)
    : ClusterMirror(client, time, minDelay: TimeSpan.FromMilliseconds(100), maxDelay: TimeSpan.FromSeconds(5))
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<string> _listedKinds = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, string> _errors = new(StringComparer.Ordinal);
    private bool _isStarting = true;

    /// <summary>Completes when the initial cluster state has been loaded.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>
    /// Logs the errors that persist, and all later ones. Until then they are expected, since a proxy reads its routes before the
    /// application's node has started.
    /// </summary>
    public void EndStartup()
    {
        lock (_lock)
        {
            if (!_isStarting)
            {
                return;
            }

            _isStarting = false;
            foreach ((string kind, string error) in _errors.DistinctBy(static e => e.Value))
            {
                ServiceDiscoveryLog.WatchFailed(logger, kind, error);
            }
        }
    }

    protected override void Apply(Action<IClusterCopy> change) => apply(change);

    protected override void OnListed(string kind)
    {
        lock (_lock)
        {
            if (_errors.Remove(kind) && _errors.Count == 0 && !_isStarting)
            {
                ServiceDiscoveryLog.WatchResumed(logger, kind);
            }

            if (_listedKinds.Add(kind) && _listedKinds.Count == Kinds)
            {
                _loaded.TrySetResult();
            }
        }
    }

    protected override void OnEnded(string kind, string? error)
    {
        if (error is null)
        {
            return;
        }

        lock (_lock)
        {
            if (!_isStarting && !_errors.ContainsValue(error))
            {
                ServiceDiscoveryLog.WatchFailed(logger, kind, error);
            }

            _errors[kind] = error;
        }
    }
}
