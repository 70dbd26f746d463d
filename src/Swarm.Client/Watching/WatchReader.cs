// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>
/// Reads changes from a watch, resuming from the last version after a lost connection. If the manager's history no longer goes back that
/// far, it relists the objects and returns the differences. Not thread-safe.
/// </summary>
internal sealed class WatchReader<T>(ApiCalls calls, WatchScope<T> scope, ObjectWatchOptions options) : IDisposable
    where T : class, IStoreObject
{
    private const WatchActionKind AllActions =
        WatchActionKind.WatchActionCreate | WatchActionKind.WatchActionUpdate | WatchActionKind.WatchActionRemove;

    private static readonly TimeSpan _minDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _maxDelay = TimeSpan.FromSeconds(5);

    private readonly ExponentialBackoff _delay = new(calls.Time, _minDelay, _maxDelay);
    private readonly WatchedObjects<T> _objects = new(options.IncludeExisting);
    private AsyncServerStreamingCall<WatchMessage>? _call;
    private long? _lostSince;
    private ulong _version;
    private bool _isListed;

    /// <summary>Waits for the next changes.</summary>
    /// <returns>The changes, possibly none.</returns>
    /// <exception cref="SwarmException">The watch was rejected, or the managers were unreachable for too long.</exception>
    public async Task<IReadOnlyList<ObjectChange<T>>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            SwarmException error;
            try
            {
                _call ??= Open(cancellationToken);
                if (await _call.ResponseStream.MoveNext(cancellationToken))
                {
                    IReadOnlyList<ObjectChange<T>> changes = await ProcessAsync(_call.ResponseStream.Current, cancellationToken);
                    _lostSince = null;
                    return changes;
                }

                error = new SwarmException(SwarmErrorCode.Unavailable, "the manager closed the watch stream");
            }
            catch (RpcException e)
            {
                cancellationToken.ThrowIfCancellationRequested();
                error = RpcErrors.ToSwarmException(e);
            }
            catch (SwarmException e)
            {
                error = e;
            }

            Dispose();
            PrepareRetry(error);
            await Task.Delay(_delay.Next(), calls.Time, cancellationToken);
        }
    }

    /// <summary>Closes the connection.</summary>
    public void Dispose()
    {
        _call?.Dispose();
        _call = null;
    }

    private AsyncServerStreamingCall<WatchMessage> Open(CancellationToken cancellationToken)
    {
        // SwarmKit managers send no version until the first change. Without one, the watch cannot resume and must relist.
        _isListed = _isListed && _version > 0;
        var request = new WatchRequest
        {
            Entries =
            {
                scope.Kinds.Select(kind => new WatchRequest.Types.WatchEntry
                {
                    Kind = kind.ToString().ToLowerInvariant(),
                    Action = AllActions,
                    Filters = { scope.Filters },
                }),
            },
            ResumeFrom = _isListed ? new ObjectVersion { Index = _version } : null,
        };
        return calls.Watches.Watch(request, cancellationToken: cancellationToken);
    }

    private async Task<IReadOnlyList<ObjectChange<T>>> ProcessAsync(WatchMessage message, CancellationToken cancellationToken)
    {
        var changes = new List<ObjectChange<T>>();
        if (!_isListed)
        {
            // The first message confirms that the watch is open, so any change made after this listing arrives as an event.
            changes.AddRange(_objects.Replace([.. (await scope.ListAsync(cancellationToken)).Where(scope.Contains)]));
            _isListed = true;
        }

        foreach (WatchMessage.Types.Event change in message.Events)
        {
            if (Unwrap(change.Object) is T o && scope.Contains(o) && _objects.Apply(change.Action, o) is { } reported)
            {
                changes.Add(reported);
            }
        }

        // When a log entry spans several messages, only the last one carries its version.
        if (message.Version is { } version && version.Index != _version)
        {
            _version = version.Index;
            _objects.EndEntry();
        }

        return changes;
    }

    private void PrepareRetry(SwarmException error)
    {
        // Always try to reconnect at least once, even if the timeout is very short.
        bool isTooLate = _lostSince is { } start && calls.Time.GetElapsedTime(start) >= options.ReconnectTimeout;
        _lostSince ??= calls.Time.GetTimestamp();
        bool isUnavailable =
            error.Code
            is SwarmErrorCode.Unavailable
                or SwarmErrorCode.NotLeader
                or SwarmErrorCode.ResourceExhausted
                or SwarmErrorCode.DeadlineExceeded;

        // When the resume version is too old, our managers return Aborted and SwarmKit managers return Internal.
        bool isHistoryLost = error.Code is SwarmErrorCode.Aborted or SwarmErrorCode.Internal;
        if (!_objects.IsListed || isTooLate || !(isUnavailable || isHistoryLost))
        {
            throw error;
        }

        _version = isHistoryLost ? 0 : _version;
    }

    internal static IStoreObject? Unwrap(Api.Objects.Object? o) =>
        o?.ObjectCase switch
        {
            Api.Objects.Object.ObjectOneofCase.Node => o.Node,
            Api.Objects.Object.ObjectOneofCase.Service => o.Service,
            Api.Objects.Object.ObjectOneofCase.Network => o.Network,
            Api.Objects.Object.ObjectOneofCase.Task => o.Task,
            Api.Objects.Object.ObjectOneofCase.Cluster => o.Cluster,
            Api.Objects.Object.ObjectOneofCase.Secret => o.Secret,
            Api.Objects.Object.ObjectOneofCase.Config => o.Config,
            Api.Objects.Object.ObjectOneofCase.Volume => o.Volume,
            Api.Objects.Object.ObjectOneofCase.Resource => o.Resource,
            _ => null,
        };
}
