// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Hosts a test cluster node, registered with <c>AddSwarmNode</c> as in a real application. Unlike a real host, it starts services on a
/// mailbox rather than the thread pool, so that the fake clock waits for them.
/// </summary>
internal sealed class TestNodeHost : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly ApplicationLifetime _lifetime;

    /// <summary>Creates the host and its node.</summary>
    /// <param name="options">The node options.</param>
    /// <param name="dependencies">The node's dependencies. Their executors are added alongside the in-process executor.</param>
    /// <param name="configure">Registers workloads and extensions on the node.</param>
    public TestNodeHost(SwarmNodeOptions options, SwarmNodeDependencies dependencies, Action<ISwarmBuilder> configure)
    {
        var services = new ServiceCollection();
        services.AddLogging(logging =>
            logging.AddProvider(new TestLoggerProvider(dependencies.Loggers)).AddFilter<TestLoggerProvider>(static _ => true)
        );
        services.AddSingleton<ApplicationLifetime>();
        services.AddSingleton<IHostApplicationLifetime>(static provider => provider.GetRequiredService<ApplicationLifetime>());
        services.AddSingleton(dependencies.Mailboxes);
        services.AddSingleton(dependencies.Mailboxes.Time);
        services.AddSingleton(dependencies.Ids);
        services.AddSingleton(dependencies.Issuer);
        services.AddSingleton(dependencies.Identity);
        services.AddSingleton(dependencies.Tasks);
        services.AddSingleton(dependencies.Transport);
        services.AddSingleton(dependencies.Manager);
        services.AddSingleton(dependencies.ManagerState);
        foreach (IExecutor executor in dependencies.Executors)
        {
            services.AddSingleton(executor);
        }

        configure(
            services.AddSwarmNode(node =>
            {
                node.Hostname = options.Hostname;
                node.Addresses.Listen = options.Addresses.Listen;
                node.Cluster.JoinAddress = options.Cluster.JoinAddress;
                node.Cluster.JoinToken = options.Cluster.JoinToken;
                node.Recovery.ForceNewCluster = options.Recovery.ForceNewCluster;
            })
        );
        _services = services.BuildServiceProvider();
        _lifetime = _services.GetRequiredService<ApplicationLifetime>();
        Node = _services.GetRequiredService<SwarmNode>();
    }

    public SwarmNode Node { get; }

    public IServiceProvider Services => _services;

    /// <summary>Starts the node, then the other hosted services.</summary>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            await StartServicesAsync(cancellationToken);
        }
        catch
        {
            await _services.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts the hosted services without cleaning up on failure, because disposal would leave the simulation thread.</summary>
    public async Task StartServicesAsync(CancellationToken cancellationToken = default)
    {
        IHostedService[] all = [.. _services.GetServices<IHostedService>()];
        await CallAsync(all.OfType<IHostedLifecycleService>(), service => service.StartingAsync(cancellationToken));
        await CallAsync(all, service => service.StartAsync(cancellationToken));
        await CallAsync(all.OfType<IHostedLifecycleService>(), service => service.StartedAsync(cancellationToken));

        _lifetime.NotifyStarted();
    }

    /// <summary>Cancels the background services. Call this after the node's mailboxes have stopped.</summary>
    public void Kill() => _lifetime.NotifyStopped();

    /// <summary>Stops the hosted services and the node.</summary>
    public async Task StopAsync()
    {
        _lifetime.StopApplication();
        IHostedService[] all = [.. _services.GetServices<IHostedService>().Reverse()];
        TimeSpan timeout = _services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout;
        using var limit = new CancellationTokenSource(timeout, _services.GetRequiredService<IMailboxFactory>().Time);
        await CallAsync(all.OfType<IHostedLifecycleService>(), service => service.StoppingAsync(limit.Token));
        await CallAsync(all, service => service.StopAsync(limit.Token));
        await CallAsync(all.OfType<IHostedLifecycleService>(), service => service.StoppedAsync(limit.Token));

        _lifetime.NotifyStopped();
    }

    /// <summary>Stops the host and disposes its services, continuing on the thread pool.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await _services.DisposeAsync();
    }

    private static async Task CallAsync<T>(IEnumerable<T> services, Func<T, Task> call)
    {
        foreach (T service in services)
        {
            await call(service);
        }
    }

    /// <summary>Forwards log messages to the test's logger factory.</summary>
    private sealed class TestLoggerProvider(ILoggerFactory loggers) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => loggers.CreateLogger(categoryName);

        public void Dispose()
        {
            // The test owns the logger factory.
        }
    }
}
