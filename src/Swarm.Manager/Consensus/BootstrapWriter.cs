// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>Writes the data of a new cluster when this manager becomes the leader, if the store contains no cluster yet.</summary>
/// <param name="bootstrap">The data of the new cluster.</param>
/// <param name="writer">The writer of the store.</param>
/// <param name="mailbox">Runs the work.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class BootstrapWriter(ClusterBootstrap bootstrap, StoreWriter writer, Mailbox mailbox, ILogger logger) : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public void Start() => writer.LeadershipChanged += OnLeadershipChanged;

    public async ValueTask DisposeAsync()
    {
        writer.LeadershipChanged -= OnLeadershipChanged;
        await mailbox.InvokeAsync(() =>
        {
            _stopping.Cancel();
            return true;
        });
        _stopping.Dispose();
    }

    private void OnLeadershipChanged(object? sender, LeadershipChangedEventArgs e)
    {
        if (e.IsLeading)
        {
            mailbox.Post(WriteAsync);
        }
    }

    private async Task WriteAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        try
        {
            await writer.SubmitAsync("manager.bootstrap", bootstrap.WriteTo, _stopping.Token);
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
        {
            // The next leader writes the data.
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
        catch (Exception e)
        {
            // No caller waits for this result, so the error must be logged here.
            ManagerLog.BootstrapFailed(logger, e);
        }
    }
}
