// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>
/// Starts and stops the node with the host. Each time the node becomes a manager, also writes the services that the application declared.
/// </summary>
/// <remarks>
/// A host starts its services one after the other, and its web server last. So in a web application, a node that needs other machines
/// continues its start in the background. The host waits for the rest in <see cref="StartedAsync"/>.
/// The order of registration does not matter: the first call of the application starts the node, work ends before the first service stops, and
/// the node stops after the last one. docs/explanations/start-and-stop.md has the whole order. Thread-safe.
/// </remarks>
#pragma warning disable CA2213 // The host can cancel the token after it has disposed its services. The source has no timer.
internal sealed class SwarmNodeHostedService(
    SwarmNode node,
    ServiceDeclarer declarer,
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<SwarmNode> logger
) : IHostedLifecycleService, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _abortStart = new();
    private readonly ClaimRunner? _claims = services.GetService<ClaimRunner>();
    private readonly INodeIdentityStore _identity = services.GetRequiredService<INodeIdentityStore>();
    private readonly InspectionTool? _tool = services.GetService<InspectionTool>();
    private readonly bool _hasOnlyOwnTasks = services.GetServices<IExecutor>().All(static executor => executor is InProcessExecutor);
    private volatile IReadOnlyList<string>? _stoppedProcesses;
    private Task? _start;
    private int _hasBegunStop;

    /// <summary>Starts the node, unless this has happened.</summary>
    /// <returns>Completes when the node runs.</returns>
    public Task StartNodeOnce()
    {
        lock (_gate)
        {
            return _start ??= _tool is null ? StartUnlessStoppedAsync(_abortStart.Token) : Task.FromException(_tool.CreateError());
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (_tool is not null)
        {
            return Task.CompletedTask;
        }

        cancellationToken.Register(_abortStart.Cancel);
        Task start = StartNodeOnce();
        bool hasWebServer = services.GetService<IServiceProviderIsService>()?.IsService(typeof(IServer)) == true;
        return hasWebServer ? Task.WhenAny(start, node.NeedsOthers).Unwrap() : start;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => _tool is null ? StartNodeOnce() : Task.CompletedTask;

    // Work can need each of the other services.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        Task tasksEnded = _hasOnlyOwnTasks ? node.DrainAsync(StopTimes.Of(services).CancelLocks, cancellationToken) : Task.CompletedTask;
        await (_claims?.DrainAsync(cancellationToken) ?? Task.CompletedTask);
        await tasksEnded;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await (_claims?.StopAsync(cancellationToken) ?? Task.CompletedTask);

        // Each task has its grace period, and the agent has a total limit. So the timeout of the host is not needed here.
        await node.StopAsync(CancellationToken.None);
    }

    // A host is not stopped if its start has failed, or if the program only took a lock.
    public async ValueTask DisposeAsync()
    {
        BeginStop();
        await (_claims?.StopAsync(new CancellationToken(canceled: true)) ?? Task.CompletedTask);
    }

    private void BeginStop()
    {
        if (Interlocked.Exchange(ref _hasBegunStop, 1) == 1)
        {
            return;
        }

        _claims?.BeginStop();
        node.BeginHandover();
        if (_claims is { HasJobs: true } && _stoppedProcesses is { } earlier)
        {
            SaveStop([.. earlier.TakeLast(ClaimLimits.MaxStoppedProcesses - 1), _claims.ProcessId]);
        }
    }

    // Without a quorum, no leader learns that this is no crash. The next process then tells it.
    private void SaveStop(string[] processes)
    {
        try
        {
            _identity.SaveStoppedProcesses(processes);
        }
        catch (SwarmException e)
        {
            HostingLog.StopNotSaved(logger, e.Message);
        }
    }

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
        ManagerExtensions.CheckControllers(services);
        declarer.Validate();
        lifetime.ApplicationStopping.Register(BeginStop);
        lifetime.ApplicationStopping.Register(_abortStart.Cancel);
        node.OnPromoted = () =>
        {
            node.Observe(RunUntilStopAsync(declarer.DeclareInBackgroundAsync));
            node.Observe(RunUntilStopAsync(declarer.FollowRollbacksAsync));
        };
        await node.StartAsync(cancellationToken);
        if (_claims is not null)
        {
            _stoppedProcesses = [.. _identity.LoadStoppedProcesses().TakeLast(ClaimLimits.MaxStoppedProcesses)];
            _claims.Start(_stoppedProcesses);
        }
        node.Observe(RunUntilStopAsync(declarer.FollowRollbacksAsync));
        if (node.Manager is null)
        {
            declarer.EndStart();
            return;
        }

        if (declarer.MustWait(node))
        {
            node.Observe(RunUntilStopAsync(declarer.DeclareInBackgroundAsync));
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
