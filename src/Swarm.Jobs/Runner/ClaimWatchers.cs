// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Tracks local callers that are waiting for a claim to finish. Thread-safe.</summary>
/// <remarks>
/// A watcher is added before its Watch command is sent, so it can't miss a notification. The leader drops watches when their stream closes,
/// so a new stream or a lost lease wakes all watchers to resend the command.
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

    /// <summary>A single wait by one caller. Continuations always run asynchronously.</summary>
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
