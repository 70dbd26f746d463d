// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion.Locking;

namespace Swarm.FusionCache;

/// <summary>
/// The locks that FusionCache holds while a factory runs. Observing them is the only way for the backplane to tell a factory result from an
/// explicit write. This class is thread-safe.
/// </summary>
internal sealed class FactoryLocks : IFusionCacheMemoryLocker
{
    private readonly Dictionary<string, KeyLock> _locks = new(StringComparer.Ordinal);

    // FusionCache releases the lock and then publishes, in the same asynchronous flow.
    private readonly AsyncLocal<(string Key, long Ticks)?> _released = new();

    // Last-change timestamps, bucketed by key hash. Needed because FusionCache runs the factory without the lock after a lock timeout.
    private readonly long[] _changedAt = new long[4096];

    /// <summary>Gets or sets the callback that evicts a factory's result if its key changed while the factory was running.</summary>
    public Action<string> RemoveOutdated { get; set; } = static _ => { };

    /// <summary>
    /// Determines whether the entry being published came from a factory. A subsequent write has a timestamp after the lock's release.
    /// </summary>
    public bool IsFromFactory(string key, long ticks) => _released.Value is { } released && released.Key == key && ticks < released.Ticks;

    /// <summary>
    /// Determines whether a key may have changed since the given time. Factory entries are stamped with the factory's start time.
    /// </summary>
    public bool MayHaveChanged(string key, long ticks) => Volatile.Read(ref _changedAt[GetSlot(key)]) > ticks;

    public void OnChanged(string key, long ticks)
    {
        lock (_locks)
        {
            Volatile.Write(ref _changedAt[GetSlot(key)], ticks);
            _locks.GetValueOrDefault(key)?.HasChanged = true;
        }
    }

    public async ValueTask<object?> AcquireLockAsync(
        string cacheName,
        string cacheInstanceId,
        string operationId,
        string key,
        TimeSpan timeout,
        ILogger? logger,
        CancellationToken token
    )
    {
        KeyLock keyLock = AddUser(key);
        bool isHeld = false;
        try
        {
#pragma warning disable RS0030 // Like FusionCache, this must work for a caller that blocks its context.
            isHeld = await keyLock.Semaphore.WaitAsync(timeout, token).ConfigureAwait(false);
#pragma warning restore RS0030
            return isHeld ? keyLock : null;
        }
        finally
        {
            EndWait(key, keyLock, isHeld);
        }
    }

    public object? AcquireLock(
        string cacheName,
        string cacheInstanceId,
        string operationId,
        string key,
        TimeSpan timeout,
        ILogger? logger,
        CancellationToken token
    )
    {
        KeyLock keyLock = AddUser(key);
        bool isHeld = false;
        try
        {
            isHeld = keyLock.Semaphore.Wait(timeout, token);
            return isHeld ? keyLock : null;
        }
        finally
        {
            EndWait(key, keyLock, isHeld);
        }
    }

    public void ReleaseLock(string cacheName, string cacheInstanceId, string operationId, string key, object? lockObj, ILogger? logger)
    {
        if (lockObj is not KeyLock keyLock)
        {
            return;
        }

        try
        {
            _released.Value = (key, TimeProvider.System.GetUtcNow().UtcTicks);
            if (keyLock.HasChanged)
            {
                RemoveOutdated(key);
            }
        }
        finally
        {
            keyLock.Semaphore.Release();
            RemoveUser(key, keyLock);
        }
    }

    public void Dispose()
    {
        // Nothing to dispose: the semaphores never allocate wait handles.
    }

#pragma warning disable RS0030 // Slots are process-local.
    private long GetSlot(string key) => (uint)key.GetHashCode(StringComparison.Ordinal) % _changedAt.Length;
#pragma warning restore RS0030

    private KeyLock AddUser(string key)
    {
        lock (_locks)
        {
            if (!_locks.TryGetValue(key, out KeyLock? keyLock))
            {
                keyLock = new KeyLock();
                _locks.Add(key, keyLock);
            }

            keyLock.Users++;
            return keyLock;
        }
    }

    private void EndWait(string key, KeyLock keyLock, bool isHeld)
    {
        if (isHeld)
        {
            keyLock.HasChanged = false;
        }
        else
        {
            RemoveUser(key, keyLock);
        }
    }

    private void RemoveUser(string key, KeyLock keyLock)
    {
        lock (_locks)
        {
            keyLock.Users--;
            if (keyLock.Users == 0)
            {
                _locks.Remove(key);
            }
        }
    }

#pragma warning disable CA1001 // See Dispose.
    private sealed class KeyLock
#pragma warning restore CA1001
    {
        public SemaphoreSlim Semaphore { get; } = new(1, 1);

        public int Users { get; set; }

        public bool HasChanged
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }
    }
}
