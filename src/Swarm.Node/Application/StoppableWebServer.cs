// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>The web server of an application. A stop of the host before the start of this server is not an error.</summary>
/// <remarks>
/// A host starts its web server last, also if it was stopped while the node started. Kestrel then throws, and the program would crash.
/// </remarks>
internal sealed class StoppableWebServer(IServer kestrel, IHostApplicationLifetime lifetime) : IServer
{
    public IFeatureCollection Features => kestrel.Features;

    /// <summary>Puts this class around Kestrel. Other servers stay as they are, because tests cast them to their types.</summary>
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
            // The host stops its services next.
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => kestrel.StopAsync(cancellationToken);

    public void Dispose()
    {
        // The service provider has created Kestrel, and disposes it.
    }
}
