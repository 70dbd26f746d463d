// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Tracks the claim writes in progress, so that hosts can tell a slow leader from a broken path. Thread-safe.</summary>
internal sealed class PendingWrites(TimeProvider time)
{
    private static readonly TimeSpan SlowWrite = TimeSpan.FromSeconds(1);

    private readonly LinkedList<long> _started = [];
    private long? _lastFailure;

    /// <summary>Gets whether a write has been running for a second, or failed within the last one.</summary>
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
        catch (Exception e) when (e is not OperationCanceledException)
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
}
