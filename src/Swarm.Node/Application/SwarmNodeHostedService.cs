// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>Starts and stops the node and each <see cref="HostFeature"/> with the host.</summary>
/// <remarks>
/// The host starts services sequentially and the web server last, so in a web application, a node that is waiting for other machines keeps
/// starting in the background and is awaited in <see cref="StartedAsync"/>. Registration order does not matter: the node starts on first
/// use, work drains before the first service stops, and the node stops after the last. See docs/explanations/start-and-stop.md for the full
/// sequence. This type is thread-safe.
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

    /// <summary>Starts the node if it has not already been started.</summary>
    /// <returns>A task that completes when the node is running.</returns>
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

    // Drain before any hosted service stops, since running work may depend on any of them.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        Task tasksEnded = _hasOnlyOwnTasks
            ? _node.Context.Mailbox.RunAsync(() => _node.Lifecycle.DrainAsync(ShutdownBudget.Of(_services).DrainTimeout, cancellationToken))
            : Task.CompletedTask;
        await StopAllAsync(static (feature, token) => feature.DrainAsync(token), cancellationToken);
        await tasksEnded;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await StopAllAsync(static (feature, token) => feature.StopAsync(token), cancellationToken);

        // The host's timeout isn't needed, because each task has a grace period and the agent enforces an overall limit.
        await _node.StopAsync(CancellationToken.None);
        Interlocked.Exchange(ref _stopFailure, null)?.Throw();
    }

    // A host can be disposed without being stopped, if startup failed or the application only used it to take a lock.
    public async ValueTask DisposeAsync()
    {
        BeginStop();
        await StopAllAsync(static (feature, token) => feature.StopAsync(token), new CancellationToken(canceled: true));
    }

    // Calls all features concurrently, so that registration order doesn't matter.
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
            _node.Context.Mailbox.Post(_node.Lifecycle.BeginHandover);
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
            // If the application was stopped while it waited for its state directory, the node has only a placeholder.
            cancellationToken.ThrowIfCancellationRequested();
            await _node.StartAsync(cancellationToken);
            await CallAllAsync(feature => feature.OnNodeStartedAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (_lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // A node may wait a long time for its cluster. Shutting down in the meantime is not an error.
            HostingLog.StartCanceled(_node.Context.Logger);
        }
    }
}
