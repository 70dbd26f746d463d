// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;

namespace Swarmd;

/// <summary>
/// Base class for swarmd's web servers. They bind before the node starts, so that an address conflict does not leave a new cluster behind.
/// </summary>
internal abstract class WebListener : IHostedLifecycleService
{
    // Some requests, such as streams to open browser tabs, last until the client disconnects.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    protected abstract WebApplication App { get; }

    /// <summary>Creates a builder that reads no configuration from the environment or from files.</summary>
    public static WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        return builder;
    }

    /// <summary>Starts a server. If binding fails, the error names the server and the option that sets its address.</summary>
    public static async Task ListenAsync(WebApplication app, string what, string option, CancellationToken cancellationToken)
    {
        try
        {
            await app.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot serve {what}: {e.Message.TrimEnd('.')}. Set another address with {option}.",
                e
            );
        }
    }

    public abstract Task StartingAsync(CancellationToken cancellationToken);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public virtual Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(StopTimeout);
        try
        {
            await App.StopAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            // The remaining connections were closed.
        }
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The node's host handles signals and stops the web servers, which keeps metrics available until the node has stopped.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
