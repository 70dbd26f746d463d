// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>Writes the initial cluster state when this manager becomes the leader, unless the store already has a cluster.</summary>
/// <param name="bootstrap">The initial cluster state.</param>
/// <param name="writer">The store writer.</param>
/// <param name="mailbox">The mailbox to run on.</param>
/// <param name="logger">The logger.</param>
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
            // The next leader will write it.
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
        catch (Exception e)
        {
            // Nothing awaits this task, so log the error here.
            ManagerLog.BootstrapFailed(logger, e);
        }
    }
}
