// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Publishes the join token and the addresses of the managers after each change. An operator can replace the token at any time, and new
/// nodes need the new token.
/// </summary>
/// <param name="manager">The manager part of this node.</param>
/// <param name="publisher">Makes the values available to other nodes.</param>
/// <param name="time">The clock for new attempts after an error.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class JoinPublishing(SwarmManager manager, IJoinTokenPublisher publisher, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);

    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );
    private string _published = "";
    private string _problem = "";

    /// <summary>Publishes all changes until the manager part stops.</summary>
    /// <param name="stopping">Cancelled when the manager part stops.</param>
    /// <returns>Completes after the cancellation. Never throws.</returns>
    public async Task RunAsync(CancellationToken stopping)
    {
        manager.ManagerStatuses.Changed += OnChanged;
        Task following = FollowClusterAsync(stopping);
        try
        {
            // It ends when the store of the manager ends.
            _changes.Writer.TryWrite(true);
            while (await _changes.Reader.WaitToReadAsync(stopping))
            {
                _changes.Reader.TryRead(out _);
                await PublishAsync(stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The manager part is stopping.
        }
        finally
        {
            manager.ManagerStatuses.Changed -= OnChanged;
            await following;
        }
    }

    private void OnChanged(object? sender, EventArgs e) => _changes.Writer.TryWrite(true);

    private async Task FollowClusterAsync(CancellationToken stopping)
    {
        try
        {
            using FeedReader feed = manager.Writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, [ObjectKind.Cluster]);
            while (await feed.WaitAsync(stopping))
            {
                while (feed.TryRead(out _))
                {
                    // Only the newest state is published.
                }

                _changes.Writer.TryWrite(true);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The manager part is stopping.
        }
        finally
        {
            _changes.Writer.TryComplete();
        }
    }

    private async Task PublishAsync(CancellationToken stopping)
    {
        string token = manager.Writer.Committed.All<Cluster>().FirstOrDefault()?.RootCa?.JoinTokens?.Worker ?? "";
        string[] addresses =
        [
            .. manager.ManagerStatuses.Members.Select(static m => m.Addr).Where(static a => a.Length > 0).Order(StringComparer.Ordinal),
        ];
        string current = $"{token} {string.Join(' ', addresses)}";
        if (token.Length == 0 || addresses.Length == 0 || current == _published)
        {
            return;
        }

        try
        {
            await publisher.PublishAsync(token, addresses, stopping);
            _published = current;
            _problem = "";
        }
        catch (Exception e) when (e is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            // The host program can replace the publisher, so any error is possible.
            if (e.Message != _problem)
            {
                _problem = e.Message;
                HostingLog.TokenNotPublished(logger, e.Message);
            }

            await Task.Delay(RetryDelay, time, stopping);
            _changes.Writer.TryWrite(true);
        }
    }
}
