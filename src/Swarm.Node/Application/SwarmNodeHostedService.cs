// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>Starts and stops the node and each <see cref="HostFeature"/> with the host.</summary>
/// <remarks>
/// A host starts its services one after the other, and its web server last. So in a web application, a node that needs other machines
/// continues its start in the background. The host waits for the rest in <see cref="StartedAsync"/>.
/// The order of registration does not matter: the first call of the application starts the node, work ends before the first service stops, and
/// the node stops after the last one. docs/explanations/start-and-stop.md has the whole order. Thread-safe.
/// </remarks>
#pragma warning disable CA2213 // The host can cancel the token after it has disposed its services. The source has no timer.
internal sealed class SwarmNodeHostedService : IHostedLifecycleService, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _abortStart = new();
    private readonly SwarmNode _node;
    private readonly HostFeature[] _features;
    private readonly IServiceProvider _services;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly InspectionTool? _tool;
    private readonly bool _hasOnlyOwnTasks;
    private Task? _start;
    private ExceptionDispatchInfo? _stopFailure;
    private int _hasBegunStop;

    public SwarmNodeHostedService(
        SwarmNode node,
        IEnumerable<HostFeature> features,
        IServiceProvider services,
        IHostApplicationLifetime lifetime
    )
    {
        _node = node;
        _features = [.. features];
        _services = services;
        _lifetime = lifetime;
        _tool = services.GetService<InspectionTool>();
        _hasOnlyOwnTasks = services.GetServices<IExecutor>().All(static executor => executor is InProcessExecutor);
        node.Attach(_features);
    }

    /// <summary>Starts the node, unless this has happened.</summary>
    /// <returns>Completes when the node runs.</returns>
    public Task StartNodeOnce()
    {
        lock (_gate)
        {
            return _start ??= _tool is null ? StartNodeAsync(_abortStart.Token) : Task.FromException(_tool.CreateError());
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (_tool is not null)
        {
            return;
        }

        cancellationToken.Register(_abortStart.Cancel);
        Task start = StartNodeOnce();
        bool hasWebServer = _services.GetService<IServiceProviderIsService>()?.IsService(typeof(IServer)) == true;
        await (hasWebServer ? Task.WhenAny(start, _node.Context.NeedsOthers).Unwrap() : start);
        await CallAllAsync(feature => feature.StartAsync(cancellationToken));
    }

    public async Task StartedAsync(CancellationToken cancellationToken)
    {
        if (_tool is null)
        {
            await StartNodeOnce();
            await CallAllAsync(feature => feature.StartedAsync(cancellationToken));
        }
    }

    // Work can need each of the other services.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        Task tasksEnded = _hasOnlyOwnTasks
            ? _node.Context.Mailbox.RunAsync(() => _node.Life.DrainAsync(StopTimes.Of(_services).DrainTimeout, cancellationToken))
            : Task.CompletedTask;
        await StopAllAsync(static (feature, token) => feature.DrainAsync(token), cancellationToken);
        await tasksEnded;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await StopAllAsync(static (feature, token) => feature.StopAsync(token), cancellationToken);

        // Each task has its grace period, and the agent has a total limit. So the timeout of the host is not needed here.
        await _node.StopAsync(CancellationToken.None);
        Interlocked.Exchange(ref _stopFailure, null)?.Throw();
    }

    // A host is not stopped if its start has failed, or if the program only took a lock.
    public async ValueTask DisposeAsync()
    {
        BeginStop();
        await StopAllAsync(static (feature, token) => feature.StopAsync(token), new CancellationToken(canceled: true));
    }

    // All features begin at once, so the order of their registration does not matter.
    private async Task CallAllAsync(Func<HostFeature, Task> call)
    {
        foreach (Task task in Array.ConvertAll(_features, call.Invoke))
        {
            await task;
        }
    }

    // A failing feature must not keep the other features or the node from stopping.
    private async Task StopAllAsync(Func<HostFeature, CancellationToken, Task> stop, CancellationToken cancellationToken)
    {
        Task[] tasks = Array.ConvertAll(_features, BeginAsync);
        for (int i = 0; i < tasks.Length; i++)
        {
            try
            {
                await tasks[i];
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // The feature honored its token.
            }
            catch (Exception e)
            {
                OnStopFailed(_features[i], e);
            }
        }

        Task BeginAsync(HostFeature feature)
        {
            try
            {
                return stop(feature, cancellationToken);
            }
            catch (Exception e)
            {
                return Task.FromException(e);
            }
        }
    }

    private void OnStopFailed(HostFeature feature, Exception error)
    {
        Interlocked.CompareExchange(ref _stopFailure, ExceptionDispatchInfo.Capture(error), null);
        HostingLog.HostFeatureFailed(_node.Context.Logger, feature.GetType().Name, "shutdown", error);
    }

    private void BeginStop()
    {
        if (Interlocked.Exchange(ref _hasBegunStop, 1) == 0)
        {
            _node.Context.Mailbox.Post(_node.Life.BeginHandover);
            foreach (HostFeature feature in _features)
            {
                try
                {
                    feature.BeginStop();
                }
                catch (Exception e)
                {
                    OnStopFailed(feature, e);
                }
            }
        }
    }

    private async Task StartNodeAsync(CancellationToken cancellationToken)
    {
        Array.ForEach(_features, static feature => feature.Validate());
        _lifetime.ApplicationStopping.Register(BeginStop);
        _lifetime.ApplicationStopping.Register(_abortStart.Cancel);
        try
        {
            await _node.StartAsync(cancellationToken);
            await CallAllAsync(feature => feature.OnNodeStartedAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (_lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // A node can wait for its cluster for a long time. A stop during this time is not an error of the host.
            HostingLog.StartCanceled(_node.Context.Logger);
        }
    }
}
