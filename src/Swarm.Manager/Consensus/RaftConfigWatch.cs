// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Watches the cluster spec and reports changes to its Raft settings. Runs in a mailbox on every manager.</summary>
internal sealed class RaftConfigWatch(ChangeFeed changes, Mailbox mailbox, Action<RaftConfig> changed) : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private RaftConfig? _last;
    private Task _running = Task.CompletedTask;

    public void Start() => _running = mailbox.RunAsync(FollowAsync);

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
        using FeedReader feed = changes.Subscribe(capacity: 1, [ObjectKind.Cluster]);
        try
        {
            while (await feed.WaitAsync(_stopping.Token))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    RaftConfig? config = item.View.All<Cluster>().FirstOrDefault()?.Spec?.Raft;
                    if (config is not null && !config.Equals(_last))
                    {
                        _last = config;
                        changed(config);
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
    }
}
