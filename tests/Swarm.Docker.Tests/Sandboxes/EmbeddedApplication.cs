// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Runtime.Docker;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A single node with default options, in the test's process.</summary>
internal sealed class EmbeddedApplication(string home, PrivateEngine engine) : LabApplication(home)
{
    private readonly ConcurrentQueue<string> _log = new();
    private IHost? _host;

    public PrivateEngine Engine => engine;

    /// <summary>Gets the callback that changes the executor's options.</summary>
    public Action<DockerExecutorOptions>? Configure { get; init; }

    public IEnumerable<string> Lines => _log;

    public override SwarmClient Client => _host!.Services.GetRequiredService<SwarmClient>();

    public override bool IsRunning => _host is not null;

    protected override IEnumerable<string> Log => _log;

    public Task StartAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new QueueLog(_log)).AddFilter("Swarm", LogLevel.Debug);
        builder
            .Services.AddSwarmNode(node => node.StateDirectory = Home)
            .UseDockerExecutor(docker =>
            {
                docker.Endpoint = engine.Endpoint;
                docker.AllowedRuntimes.Add("runsc");
                Configure?.Invoke(docker);
            });
        _host = builder.Build();
        return _host.StartAsync();
    }

    public async Task StopAsync()
    {
        if (_host is { } host)
        {
            _host = null;
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }

    public override async Task RestartAsync()
    {
        await StopAsync();
        await StartAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        await StopAsync();
        await File.WriteAllLinesAsync(TestLogFiles.PathOf(Name), _log);
    }

    private sealed class QueueLog(ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => lines.Enqueue($"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff} {logLevel}: {formatter(state, exception)} {exception}");

        public void Dispose() { }
    }
}
