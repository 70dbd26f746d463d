// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client.Internal;

/// <summary>
/// Copies nodes, services and tasks from the managers to an <see cref="IClusterCopy"/>. If a watch ends, the copy keeps its state, and the
/// follower tries again after a delay that doubles.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class ClusterFollower(SwarmClient client, TimeProvider time, TimeSpan minDelay, TimeSpan maxDelay)
{
    /// <summary>The number of kinds of objects: nodes, services and tasks.</summary>
    public const int Kinds = 3;

    /// <summary>Gets the client of the cluster.</summary>
    protected SwarmClient Client => client;

    /// <summary>Gets the clock.</summary>
    protected TimeProvider Time => time;

    /// <summary>Follows the cluster. Completes after <paramref name="stop"/>.</summary>
    public virtual Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(
            FollowAsync(options => client.Nodes.WatchAsync(options: options, cancellationToken: stop), stop),
            FollowAsync(options => client.Services.WatchAsync(options: options, cancellationToken: stop), stop),
            FollowAsync(options => client.Tasks.WatchAsync(options: options, cancellationToken: stop), stop)
        );

    /// <summary>Creates the options for the next watch.</summary>
    protected virtual ObjectWatchOptions CreateOptions() => new();

    /// <summary>Changes the copy. The watches of the three kinds call the methods at the same time.</summary>
    protected abstract void Apply(Action<IClusterCopy> change);

    /// <summary>Reports that the copy contains all objects of a kind.</summary>
    protected abstract void OnListed(string kind);

    /// <summary>Reports the end of the watch of a kind. Without an error, the manager ended it.</summary>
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

            // This wait ends without an exception after the stop.
            await Task.WhenAny(Task.Delay(delay.Next(), time, stop));
        }
    }

    private async Task ReadAsync<T>(Func<ObjectWatchOptions, IAsyncEnumerable<ObjectChange<T>>> watch)
        where T : class, IStoreObject
    {
        // A new watch does not report objects that were removed since the last one.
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
