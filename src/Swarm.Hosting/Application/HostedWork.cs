// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>Runs a hosted service as one piece of work, which ends when the service ends.</summary>
internal static class HostedWork
{
    /// <summary>
    /// Creates a hosted service and runs it. A <see cref="BackgroundService"/> ends with its <c>ExecuteAsync</c>. Any other service runs
    /// until the token is cancelled. Does not log its exception.
    /// </summary>
    /// <param name="services">The services for the constructor.</param>
    /// <param name="onStarted">Receives the service after its start. Can be null.</param>
    /// <param name="stop">Requests the service to stop.</param>
    /// <returns>Completes after the service has stopped. It has the exception of the service.</returns>
    public static async Task RunAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        IServiceProvider services,
        Action<IHostedService>? onStarted,
        CancellationToken stop
    )
        where T : class, IHostedService
    {
        T service = ActivatorUtilities.CreateInstance<T>(services);

        // The callbacks of a token run in reverse order. So those of the service run on the thread that cancels, and not in its StopAsync.
        var mustStop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationTokenRegistration registration = stop.Register(() => mustStop.TrySetResult());

        // A background service runs on the thread pool. So it can continue after its node, but not after its host.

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
                // Dispose would keep a thread until the callbacks have ended. So would that of a linked source.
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

    // After an exception in StartAsync or StopAsync, ExecuteAsync can still run. Its successor must not start before its end.
    private static async Task StopRemainingWorkAsync(IHostedService service, CancellationTokenSource end)
    {
        if (service is not BackgroundService { ExecuteTask: { IsCompleted: false } remaining })
        {
            return;
        }

        try
        {
#pragma warning disable CA1849 // CancelAsync would use the thread pool, where a simulation cannot follow.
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

        // Task.WhenAny would continue on the thread pool, where a simulation cannot follow.
        ended.GetAwaiter().OnCompleted(() => mustStop.TrySetResult());
        await mustStop.Task;

        // A host also calls this method after the work has ended. The token would only end the wait for the work.
        await service.StopAsync(CancellationToken.None);
        await ended;
    }
}
