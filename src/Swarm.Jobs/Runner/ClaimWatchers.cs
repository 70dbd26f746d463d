// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>The callers of this host that wait for the end of a claim. Thread-safe.</summary>
/// <remarks>
/// A watcher is added before its command WATCH, so it misses no notice. The leader forgets the watches of a stream that ends. So each new stream
/// and the loss of the lease wake all watchers, and their callers send the command again.
/// </remarks>
internal sealed class ClaimWatchers
{
    private readonly Dictionary<string, HashSet<Watcher>> _byClaim = new(StringComparer.Ordinal);

    public Watcher Add(string claimId)
    {
        var watcher = new Watcher(this, claimId);
        lock (_byClaim)
        {
            _byClaim.TryAdd(claimId, []);
            _byClaim[claimId].Add(watcher);
        }

        return watcher;
    }

    public void Apply(ClaimChanges changes)
    {
        if (changes.IsComplete)
        {
            WakeAll();
        }

        foreach (string claimId in changes.Ended)
        {
            lock (_byClaim)
            {
                Wake(_byClaim.GetValueOrDefault(claimId) ?? []);
            }
        }
    }

    public void WakeAll()
    {
        lock (_byClaim)
        {
            Wake(_byClaim.Values.SelectMany(static watchers => watchers));
        }
    }

    private static void Wake(IEnumerable<Watcher> watchers)
    {
        foreach (Watcher watcher in watchers)
        {
            watcher.Wake();
        }
    }

    private void Remove(string claimId, Watcher watcher)
    {
        lock (_byClaim)
        {
            if (_byClaim.TryGetValue(claimId, out HashSet<Watcher>? watchers) && watchers.Remove(watcher) && watchers.Count == 0)
            {
                _byClaim.Remove(claimId);
            }
        }
    }

    /// <summary>One wait of one caller. The caller never continues on the thread that wakes it.</summary>
    internal sealed class Watcher(ClaimWatchers all, string claimId) : IDisposable
    {
        private readonly TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Wake() => _woken.TrySetResult();

        public async Task WaitAsync(CancellationToken cancellationToken)
        {
            using CancellationTokenRegistration _ = cancellationToken.Register(() => _woken.TrySetCanceled(cancellationToken));
            await _woken.Task;
        }

        public void Dispose() => all.Remove(claimId, this);
    }
}
