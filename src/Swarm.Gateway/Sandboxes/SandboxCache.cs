// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Gateway.Sandboxes;

/// <summary>A thread-safe cache of running sandboxes by ID, so that requests don't wait for the leader. Failures are not cached.</summary>
internal sealed class SandboxCache(
    Func<string, CancellationToken, Task<Sandbox>> getSandbox,
    int capacity,
    TimeProvider time,
    CancellationToken stopping
)
{
    public static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    public Task<Sandbox> GetAsync(string id)
    {
        Entry? entry;
        bool needsUpdate = false;
        lock (_gate)
        {
            if (!_entries.TryGetValue(id, out entry) || MayBeSuspended(entry))
            {
                _entries.Remove(id);
                MakeRoom();
                entry = new Entry(id);
                _entries.Add(id, entry);
            }

            if (!entry.IsUpdating && (entry.Sandbox is null || time.GetElapsedTime(entry.UpdatedAt) >= RefreshInterval))
            {
                entry.IsUpdating = true;
                needsUpdate = true;
            }
        }

        if (needsUpdate)
        {
            _ = entry.Sandbox is { } known ? RefreshAsync(entry, known) : LoadAsync(entry);
        }

        return entry.Loaded.Task;
    }

    public void Forget(string id, Sandbox? sandbox)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(id)?.Sandbox == sandbox)
            {
                _entries.Remove(id);
            }
        }
    }

    private static Sandbox RequireRunning(Sandbox sandbox) =>
        sandbox.State switch
        {
            SandboxState.Stopped or SandboxState.Lost => throw new SandboxStoppedException($"it has stopped: {sandbox.Message}"),
            SandboxState.Pending or SandboxState.Starting => throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"it is still starting: {sandbox.Message}"
            ),
            _ => sandbox,
        };

    // A request must not race an idle suspension, so after a pause it waits for the leader.
    private bool MayBeSuspended(Entry entry) =>
        entry.Sandbox is { CanSuspend: true } sandbox
        && (sandbox.State != SandboxState.Running || time.GetElapsedTime(entry.UpdatedAt) >= sandbox.IdleTimeout / 2);

    private void MakeRoom()
    {
        if (_entries.Count >= capacity)
        {
            Entry oldest = _entries.Values.Where(static entry => !entry.IsUpdating).MinBy(static entry => entry.UpdatedAt)
                ?? throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"{capacity} sandbox lookups are already in progress");
            _entries.Remove(oldest.Id);
        }
    }

    private async Task LoadAsync(Entry entry)
    {
        try
        {
            Sandbox sandbox = await getSandbox(entry.Id, stopping);
            if (sandbox.CanSuspend)
            {
                await sandbox.WaitUntilReadyAsync(stopping);
            }

            Store(entry, RequireRunning(sandbox));
            entry.Loaded.SetResult(sandbox);
        }
        catch (Exception e)
        {
            Forget(entry.Id, sandbox: null);
            entry.Loaded.SetException(e);
        }
    }

    // A failed connection usually reveals that a sandbox is gone. If its node is cut off, only the leader knows.
    private async Task RefreshAsync(Entry entry, Sandbox sandbox)
    {
        try
        {
            await sandbox.RefreshAsync(stopping);
            Store(entry, RequireRunning(sandbox));
        }
        catch (SwarmException e) when (SandboxProxy.IsTransient(e))
        {
            Store(entry, sandbox);
        }
        catch (Exception)
        {
            // The next request looks the ID up again, and reports any error.
            Forget(entry.Id, sandbox);
        }
    }

    private void Store(Entry entry, Sandbox sandbox)
    {
        lock (_gate)
        {
            entry.Sandbox = sandbox;
            entry.UpdatedAt = time.GetTimestamp();
            entry.IsUpdating = false;
        }
    }

    private sealed class Entry(string id)
    {
        public string Id => id;

        public TaskCompletionSource<Sandbox> Loaded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Sandbox? Sandbox { get; set; }

        public long UpdatedAt { get; set; }

        public bool IsUpdating { get; set; }
    }
}
