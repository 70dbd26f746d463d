// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Starts and stops the node with the host. Each time the node becomes a manager, also writes the services that the application declared.
/// </summary>
/// <remarks>
/// A host starts its services one after the other, and its web server last. So in a web application, a node that needs other machines
/// continues its start in the background. The host waits for the rest in <see cref="StartedAsync"/>.
/// </remarks>
internal sealed class SwarmNodeHostedService(
    SwarmNode node,
    ServiceDeclarer declarer,
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<SwarmNode> logger
) : IHostedLifecycleService
{
    private Task _start = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        ManagerExtensions.CheckControllers(services);

        // The web server stops first, and can need all the time that the platform gives to the host.
        lifetime.ApplicationStopping.Register(node.BeginHandover);
        node.OnPromoted = () =>
        {
            node.Observe(RunUntilStopAsync(declarer.DeclareInBackgroundAsync));
            node.Observe(RunUntilStopAsync(declarer.FollowRollbacksAsync));
        };
        _start = StartUnlessStoppedAsync(cancellationToken);
        bool hasWebServer = services.GetService<IServiceProviderIsService>()?.IsService(typeof(IServer)) == true;
        return hasWebServer ? Task.WhenAny(_start, node.NeedsOthers).Unwrap() : _start;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => _start;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // Each task has its grace period, and the agent has a total limit. So the timeout of the host is not needed here.
    public Task StopAsync(CancellationToken cancellationToken) => node.StopAsync(CancellationToken.None);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task StartUnlessStoppedAsync(CancellationToken cancellationToken)
    {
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

    private async Task StartNodeAsync(CancellationToken cancellationToken)
    {
        declarer.Validate();
        await node.StartAsync(cancellationToken);
        node.Observe(RunUntilStopAsync(declarer.FollowRollbacksAsync));
        if (node.Manager is null)
        {
            declarer.EndStart();
            return;
        }

        try
        {
            await declarer.WaitForFoundersAsync(node, cancellationToken);
            await declarer.DeclareAsync(node.Client.Services, cancellationToken);
        }
        catch (SwarmException)
        {
            // The node must continue. After a power failure, the first manager has no leader, and the others need its vote. In a new
            // cluster, an operator can create secrets only while a manager runs.
            node.Observe(RunUntilStopAsync(declarer.DeclareInBackgroundAsync));
        }
    }

    private async Task RunUntilStopAsync(Func<SwarmNode, CancellationToken, Task> work)
    {
        try
        {
            await work(node, lifetime.ApplicationStopping);
        }
        catch (OperationCanceledException)
        {
            // The host is stopping.
        }
    }
}
