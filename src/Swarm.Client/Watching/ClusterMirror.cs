// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client.Internal;

/// <summary>
/// Mirrors nodes, services and tasks into an <see cref="IClusterCopy"/>. If a watch is interrupted, the copy keeps its state while the
/// watch is retried with exponential backoff.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class ClusterMirror(SwarmClient client, TimeProvider time, TimeSpan minDelay, TimeSpan maxDelay)
{
    /// <summary>The number of object kinds watched: nodes, services and tasks.</summary>
    public const int Kinds = 3;

    /// <summary>Gets the cluster client.</summary>
    protected SwarmClient Client => client;

    /// <summary>Gets the clock.</summary>
    protected TimeProvider Time => time;

    /// <summary>Keeps the copy in sync until <paramref name="stop"/> is canceled.</summary>
    public virtual Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(
            FollowAsync(options => client.Nodes.WatchAsync(options: options, cancellationToken: stop), stop),
            FollowAsync(options => client.Services.WatchAsync(options: options, cancellationToken: stop), stop),
            FollowAsync(options => client.Tasks.WatchAsync(options: options, cancellationToken: stop), stop)
        );

    /// <summary>Creates the options for the next watch.</summary>
    protected virtual ObjectWatchOptions CreateOptions() => new();

    /// <summary>Applies a change to the copy. The three watches call this and the other callbacks concurrently.</summary>
    protected abstract void Apply(Action<IClusterCopy> change);

    /// <summary>Called once the copy contains all objects of a kind.</summary>
    protected abstract void OnListed(string kind);

    /// <summary>Called when the watch for a kind stops. The error is null if the manager closed the watch.</summary>
    protected abstract void OnEnded(string kind, string? error);

    private async Task FollowAsync<T>(Func<ObjectWatchOptions, IAsyncEnumerable<ObjectChange<T>>> watch, CancellationToken stop)
        where T : class, IStoreObject
    {
        var delay = new ExponentialBackoff(time, minDelay, maxDelay);
        while (!stop.IsCancellationRequested)
        {
            string? error = null;
            try
            {
                await ReadAsync(watch);
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                error = e.Message;
            }

            OnEnded(typeof(T).Name, error);

            // WhenAny keeps the delay from throwing on cancellation.
            await Task.WhenAny(Task.Delay(delay.Next(), time, stop));
        }
    }

    private async Task ReadAsync<T>(Func<ObjectWatchOptions, IAsyncEnumerable<ObjectChange<T>>> watch)
        where T : class, IStoreObject
    {
        // A new watch does not report removals that happened while disconnected, so collect the existing IDs and prune the rest.
        HashSet<string>? existing = new(StringComparer.Ordinal);
        ObjectWatchOptions options = CreateOptions();
        options.ExistingReported = () =>
        {
            HashSet<string> ids = existing!;
            existing = null;
            Apply(copy => copy.Retain<T>(ids));
            OnListed(typeof(T).Name);
        };
        await foreach (ObjectChange<T> change in watch(options))
        {
            existing?.Add(change.Value.Id);
            Apply(change.Kind == ObjectChangeKind.Removed ? copy => copy.Remove(change.Value) : copy => copy.Put(change.Value));
        }
    }
}
