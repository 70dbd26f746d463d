// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>Wraps the application's web server so that shutting down before it has started is not an error.</summary>
/// <remarks>
/// The host starts its web server last, even if shutdown was requested while the node was starting. Kestrel then throws, which would crash
/// the application.
/// </remarks>
internal sealed class StoppableWebServer(IServer kestrel, IHostApplicationLifetime lifetime) : IServer
{
    public IFeatureCollection Features => kestrel.Features;

    /// <summary>
    /// Wraps the registered server if it is Kestrel. Other servers are left alone, because tests cast them to their concrete types.
    /// </summary>
    public static void AddTo(IServiceCollection services)
    {
        ServiceDescriptor? server = services.LastOrDefault(static s => s.ServiceType == typeof(IServer) && !s.IsKeyedService);
        if (server?.ImplementationType is { } type && type.Assembly == typeof(KestrelServer).Assembly)
        {
            object key = typeof(StoppableWebServer);
            services.AddKeyedSingleton(typeof(IServer), key, type);
            services[services.IndexOf(server)] = ServiceDescriptor.Singleton<IServer>(s => new StoppableWebServer(
                s.GetRequiredKeyedService<IServer>(key),
                s.GetRequiredService<IHostApplicationLifetime>()
            ));
        }
    }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        try
        {
            await kestrel.StartAsync(application, cancellationToken);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // The host is shutting down, so cancellation is expected.
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => kestrel.StopAsync(cancellationToken);

    public void Dispose()
    {
        // The service provider owns and disposes Kestrel.
    }
}
