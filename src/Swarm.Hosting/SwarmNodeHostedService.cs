// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Starts and stops the node with the host. Each time the node becomes a manager, also writes the services that the host program declared.
/// </summary>
internal sealed class SwarmNodeHostedService(
    SwarmNode node,
    ServiceDeclarer declarer,
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<SwarmNode> logger) : IHostedService
{
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ManagerExtensions.CheckControllers(services);
        node.OnPromoted = DeclareInBackground;
        try
        {
            await StartNodeAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // A node can wait for its cluster for a long time. A stop during this time is not an error of the host.
            HostingLog.StartCanceled(logger);
        }
    }

    // Each task has its grace period, and the agent has a total limit. So the time limit of the host is not needed here.
    public Task StopAsync(CancellationToken cancellationToken) => node.StopAsync();

    private async Task StartNodeAsync(CancellationToken cancellationToken)
    {
        await node.StartAsync(cancellationToken);
        if (node.Manager is null)
        {
            declarer.EndStart();
            return;
        }

        try
        {
            await declarer.DeclareAsync(node.Client.Services, cancellationToken);
        }
        catch (SwarmException e) when (ServiceDeclarer.CanSucceedLater(e))
        {
            // The node must continue. After a power failure, the first manager has no leader, and the others need its vote. In a new
            // cluster, an operator can create secrets only while a manager runs.
            DeclareInBackground();
        }
    }

    private async void DeclareInBackground()
    {
        try
        {
            await declarer.DeclareInBackgroundAsync(node, lifetime.ApplicationStopping);
        }
        catch (OperationCanceledException)
        {
            // The host is stopping.
        }
    }
}
