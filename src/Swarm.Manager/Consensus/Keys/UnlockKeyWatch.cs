// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Watches for committed changes to the cluster's unlock key and applies them with <see cref="ManagerKeys.SetUnlockKey"/>. Runs in a
/// mailbox on every manager. Failed disk operations are logged and retried after ten seconds.
/// </summary>
internal sealed class UnlockKeyWatch : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private readonly ChangeFeed _feed;
    private readonly ManagerKeys _keys;
    private readonly Mailbox _mailbox;
    private readonly Action<UnlockKeyChange> _changed;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private Cluster? _applied;
    private UnlockKeyChange? _pendingChange;
    private Task? _running;

    /// <summary>Creates the watch. Call <see cref="Start"/> to start it.</summary>
    /// <param name="feed">The store's feed of committed changes.</param>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="mailbox">The mailbox that runs all work, including disk I/O.</param>
    /// <param name="changed">Called in the mailbox after a change. It must call <see cref="Swarm.Rpc.CertificateDirectory.Reprotect"/>
    /// and <see cref="Swarm.Raft.Storage.RaftDiskStorage.BeginRotation"/>. If the manager was not locked before, it must also renew the
    /// certificate.</param>
    /// <param name="logger">An optional logger for errors.</param>
    public UnlockKeyWatch(ChangeFeed feed, ManagerKeys keys, Mailbox mailbox, Action<UnlockKeyChange> changed, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(feed);
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(mailbox);
        ArgumentNullException.ThrowIfNull(changed);
        _feed = feed;
        _keys = keys;
        _mailbox = mailbox;
        _changed = changed;
        _logger = logger ?? NullLogger.Instance;
    }

    /// <summary>Starts the watch.</summary>
    /// <exception cref="InvalidOperationException">The watch has already been started.</exception>
    public void Start()
    {
        if (_running is not null)
        {
            throw new InvalidOperationException("The watch has already been started.");
        }

        _running = _mailbox.RunAsync(FollowAsync);
    }

    public async ValueTask DisposeAsync()
    {
        if (_running is { } running)
        {
            await _mailbox.InvokeAsync(() =>
            {
                _stopping.Cancel();
                return true;
            });
            await running;
        }

        _stopping.Dispose();
    }

    private async Task FollowAsync()
    {
        using FeedReader feed = _feed.Subscribe(capacity: 1, [ObjectKind.Cluster]);
        StoreView? last = null;
        bool mustRetry = false;
        try
        {
            while (mustRetry || await feed.WaitAsync(_stopping.Token))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    last = item.View;
                }

                // Apply only the latest state; superseded keys do not need to be written.
                Cluster? cluster = last?.All<Cluster>().FirstOrDefault();
                if (cluster is not null && cluster != _applied)
                {
                    Apply(cluster);
                }

                mustRetry = cluster is not null && cluster != _applied;
                if (mustRetry)
                {
                    await Task.Delay(RetryDelay, _mailbox.Time, _stopping.Token);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
    }

    private void Apply(Cluster cluster)
    {
        try
        {
            bool wasLocked = _keys.IsLocked;
            if (_keys.SetUnlockKey(ClusterKeys.Find(cluster), cluster.Meta?.Version?.Index ?? 0))
            {
                _pendingChange = new UnlockKeyChange(_pendingChange?.WasLocked ?? wasLocked, _keys.IsLocked);
            }

            // If the callback fails, the change is reported again.
            if (_pendingChange is { } change)
            {
                _changed(change);
                _pendingChange = null;
            }

            _applied = cluster;
        }
        catch (Exception e) when (e is IOException or SwarmException)
        {
            KeysLog.UnlockKeyNotApplied(_logger, _keys.Path, e.Message, e);
        }
    }
}

/// <summary>Log messages for manager keys. Event IDs and names are part of the public contract, so existing ones must not change.</summary>
internal static partial class KeysLog
{
    [LoggerMessage(
        EventId = 208,
        Level = LogLevel.Error,
        Message = "Failed to write the cluster unlock key to {File}: {Reason}. Retrying in 10 seconds"
    )]
    public static partial void UnlockKeyNotApplied(ILogger logger, string file, string reason, Exception cause);
}
