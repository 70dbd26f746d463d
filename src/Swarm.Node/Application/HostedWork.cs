// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>Runs an application's hosted service on demand, for example while this host owns a partition. Thread-safe.</summary>
public static class HostedWork
{
    /// <summary>Registers a scoped context type, so that the hosted service and its dependencies can inject it.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="method">Your registration method's name. It appears in the error if the context is requested in another scope.</param>
    public static void AddContext<TContext>(IServiceCollection services, string method)
        where TContext : class
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(method);
        services.TryAddScoped<ScopeValue<TContext>>();
        services.TryAddScoped<TContext>(scope =>
            scope.GetRequiredService<ScopeValue<TContext>>().Value
            ?? throw new InvalidOperationException($"{typeof(TContext).Name} is only available in work that was added with {method}.")
        );
    }

    /// <summary>
    /// Creates, starts, stops and disposes a hosted service. A <see cref="BackgroundService"/> runs until its <c>ExecuteAsync</c> returns;
    /// any other service runs until the token is canceled.
    /// </summary>
    /// <param name="scope">The service provider for a scope dedicated to this run. The caller disposes the scope.</param>
    /// <param name="context">The context to inject in that scope.</param>
    /// <param name="onStarted">An optional callback that receives the service once it has started.</param>
    /// <param name="stop">Asks the service to stop.</param>
    /// <returns>A task that completes once the service is disposed. It carries the service's exception, which is not logged.</returns>
    /// <exception cref="InvalidOperationException">The context type was not registered with <see cref="AddContext"/>.</exception>
    public static Task RunAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T, TContext>(
        IServiceProvider scope,
        TContext context,
        Action<IHostedService>? onStarted,
        CancellationToken stop
    )
        where T : class, IHostedService
        where TContext : class
    {
        ArgumentNullException.ThrowIfNull(scope);
        ArgumentNullException.ThrowIfNull(context);
        ScopeValue<TContext> slot = scope.GetService<ScopeValue<TContext>>()
            ?? throw new InvalidOperationException($"{typeof(TContext).Name} is not registered. Call HostedWork.AddContext first.");
        slot.Value = context;
        return RunAsync<T>(scope, onStarted, stop);
    }

    internal static async Task RunAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        IServiceProvider services,
        Action<IHostedService>? onStarted,
        CancellationToken stop
    )
        where T : class, IHostedService
    {
        T service = ActivatorUtilities.CreateInstance<T>(services);

        // Cancellation callbacks run in reverse order. Register this one first, so that the service's callbacks run on the canceling thread
        // rather than inside its StopAsync.
        var mustStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationTokenRegistration registration = stop.Register(() => mustStop.TrySetResult());

        // A background service runs on the thread pool and can outlive its node, so also cancel it when the host stops.

#pragma warning disable CA2000 // The source has no timer.
        var end = new CancellationTokenSource();
#pragma warning restore CA2000
        CancellationToken hostStopped = services.GetService<IHostApplicationLifetime>()?.ApplicationStopped ?? CancellationToken.None;
        CancellationTokenRegistration onStop = stop.Register(end.Cancel);
        CancellationTokenRegistration onHostStopped = hostStopped.Register(end.Cancel);
        try
        {
            await RunAsync(service, onStarted, mustStop, end.Token);
        }
        finally
        {
            try
            {
                await StopRemainingWorkAsync(service, end);
            }
            finally
            {
                // Disposing a registration, or a linked token source, would block until running callbacks complete.
                registration.Unregister();
                onStop.Unregister();
                onHostStopped.Unregister();
                await DisposeAsync(service);
            }
        }
    }

    private static async ValueTask DisposeAsync(IHostedService service)
    {
        switch (service)
        {
            case IAsyncDisposable disposable:
                await disposable.DisposeAsync();
                break;
            case IDisposable disposable:
                disposable.Dispose();
                break;
        }
    }

    // ExecuteAsync may still be running if StartAsync or StopAsync threw. Wait for it so that it can't overlap the next instance.
    private static async Task StopRemainingWorkAsync(IHostedService service, CancellationTokenSource end)
    {
        Task? remaining = (service as BackgroundService)?.ExecuteTask;
        if (remaining is null || remaining.IsCompleted)
        {
            return;
        }

        try
        {
#pragma warning disable CA1849 // CancelAsync would use the thread pool, escaping the simulation.
            end.Cancel();
#pragma warning restore CA1849
        }
        finally
        {
            await remaining.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task RunAsync(
        IHostedService service,
        Action<IHostedService>? onStarted,
        TaskCompletionSource mustStop,
        CancellationToken end
    )
    {
        await service.StartAsync(end);
        onStarted?.Invoke(service);
        Task ended = (service as BackgroundService)?.ExecuteTask ?? mustStop.Task;

        // Task.WhenAny would resume on the thread pool, escaping deterministic simulation.
        ended.GetAwaiter().OnCompleted(() => mustStop.TrySetResult());
        await mustStop.Task;

        // Like the Generic Host, call StopAsync even if the work has completed. Passing a token would only abandon the wait.
        await service.StopAsync(CancellationToken.None);
        await ended;
    }

    private sealed class ScopeValue<T>
        where T : class
    {
        public T? Value { get; set; }
    }
}
