// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Maintains a single-file snapshot of a single-manager cluster. Backup tools may capture the log files in an inconsistent state, whereas
/// an atomically replaced file is always consistent. Runs in its mailbox and is idle while the file is up to date.
/// </summary>
internal sealed class StateBackupWriter(
    StandaloneSnapshot backup,
    ManagerConsensus consensus,
    StoreWriter store,
    Mailbox mailbox,
    ILogger logger
) : IAsyncDisposable
{
    // Each log entry pays for this much of the next backup, so that a trickle of writes does not rewrite a large state every minute.
    private const long BytesPerEntry = 64 * 1024;
    private const int MaxIntervals = 60;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private ulong _savedIndex;
    private long _savedBytes;

    private bool IsWorthSaving => store.Committed.Index - _savedIndex >= (ulong)(_savedBytes / BytesPerEntry);

    public void Start() => _running = mailbox.RunAsync(FollowAsync);

    /// <summary>Rewrites the backup right away, so that its old key can be deleted. Thread-safe.</summary>
    public void OnKeyChanged() => mailbox.Post(Save);

    public async ValueTask DisposeAsync()
    {
        await mailbox.InvokeAsync(() =>
        {
            _stopping.Cancel();
            return true;
        });
        await _running;
        _stopping.Dispose();
    }

    private async Task FollowAsync()
    {
        try
        {
            for (TimeSpan delay = backup.Exists ? Interval : FirstDelay; await WaitForChangeAsync(); delay = Interval)
            {
                int intervals = 0;
                do
                {
                    await Task.Delay(delay, mailbox.Time, _stopping.Token);
                } while (++intervals < MaxIntervals && !IsWorthSaving);

                Save();
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
    }

    private async Task<bool> WaitForChangeAsync()
    {
        using FeedReader feed = store.Feed.Subscribe(capacity: 1);
        while (await feed.WaitAsync(_stopping.Token))
        {
            if (feed.TryRead(out FeedItem? item) && item.Index > _savedIndex)
            {
                return true;
            }
        }

        return false;
    }

    private void Save()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        // The manager may still be replaying its log until it becomes leader.
        bool isLeading = store.IsLeading;
        StoreView state = store.Committed;
        try
        {
            if (consensus.Members.All.Count > 1)
            {
                backup.Delete();
                _savedBytes = 0;
                _savedIndex = state.Index;
            }
            else if (isLeading)
            {
                _savedBytes = backup.Replace(
                    consensus.Keys.Cipher,
                    new SnapshotMetadata(state.Index, consensus.Node.Term, consensus.Node.Members),
                    content => SnapshotWriter.Write(content, consensus.Members.ToSnapshot(), state)
                );
                _savedIndex = state.Index;
            }

            consensus.OnBackupChanged();
        }
        catch (Exception e)
        {
            // A failed backup must not stop the host. Clearing the size schedules the retry for the next interval.
            _savedBytes = 0;
            ConsensusLog.StateBackupFailed(logger, backup.FilePath, e.Message);
        }
    }
}
