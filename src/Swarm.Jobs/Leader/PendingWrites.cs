// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Jobs;

/// <summary>Tracks the claim writes in progress, so that hosts can tell a slow leader from a broken path. Thread-safe.</summary>
internal sealed class PendingWrites(TimeProvider time)
{
    private static readonly TimeSpan SlowWrite = TimeSpan.FromSeconds(1);

    private readonly LinkedList<long> _started = [];
    private long? _lastFailure;

    /// <summary>Gets whether a write has been running for at least a second, or failed within the last second.</summary>
    public bool IsBusy
    {
        get
        {
            lock (_started)
            {
                return (_started.First is { } oldest && time.GetElapsedTime(oldest.Value) >= SlowWrite)
                    || (_lastFailure is { } failure && time.GetElapsedTime(failure) < SlowWrite);
            }
        }
    }

    public async Task<T> TrackAsync<T>(Func<Task<T>> write)
    {
        LinkedListNode<long> entry;
        lock (_started)
        {
            entry = _started.AddLast(time.GetTimestamp());
        }

        bool hasFailed = false;
        try
        {
            return await write();
        }
        catch (Exception e) when (!IsCallerFault(e))
        {
            hasFailed = true;
            throw;
        }
        finally
        {
            lock (_started)
            {
                _started.Remove(entry);
                _lastFailure = hasFailed ? time.GetTimestamp() : _lastFailure;
            }
        }
    }

    // One misbehaving caller must not excuse every stalled host.
    private static bool IsCallerFault(Exception error) =>
        error is SwarmException failure
            ? failure.Code is SwarmErrorCode.InvalidArgument or SwarmErrorCode.Aborted
                || failure.Reason == FeatureContext.SessionExpiredReason
            : error is OperationCanceledException;
}
