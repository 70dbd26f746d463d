// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Swarm.Tests.Hosts;

/// <summary>A single-node application that uses a real clock and socket. Its state directory persists across restarts.</summary>
internal sealed class WorkHost
{
    private readonly string _directory;

    public WorkHost(string directory) => _directory = directory;

    /// <summary>Gets the manager's listen address.</summary>
    public string Address { get; } = $"127.0.0.1:{TestPorts.Take()}";

    /// <summary>Gets or sets the hosting environment name for the next start.</summary>
    public string Environment { get; set; } = Environments.Production;

    /// <summary>Gets the running application's node.</summary>
    public SwarmNode Node { get; private set; } = null!;

    public LogRecorder Log { get; } = new();

    /// <summary>Gets the messages logged at Information level and above.</summary>
    public ConcurrentQueue<string> Lines => Log.Lines;

    /// <summary>Gets the messages reported by the workload.</summary>
    public BlockingCollection<string> Reports { get; } = [];

    /// <summary>Starts the application, runs the check and shuts down.</summary>
    public async Task RunAsync(Action<ISwarmBuilder> add, Func<SwarmClient, Task> check)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { EnvironmentName = Environment }
        );
        builder.Logging.ClearProviders().AddProvider(Log);
        builder.Services.AddSingleton(Reports);

        // Use a long lease so that leader-only work isn't interrupted on a busy machine.
        builder.Services.Configure<LeaseOptions>(static o => o.Duration = TimeSpan.FromSeconds(15));
        add(
            builder
                .Services.AddFixedIds()
                .AddSwarmNode(o =>
                {
                    o.StateDirectory = _directory;
                    o.Addresses.Listen = Address;
                })
        );
        using IHost host = builder.Build();
        Node = host.Services.GetRequiredService<SwarmNode>();
        await host.StartAsync(TestContext.Current.CancellationToken);
        await check(host.Services.GetRequiredService<SwarmClient>());
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Waits for the workload's next message.</summary>
    public Task<string> NextReportAsync() =>
        Task.Run(() =>
            Reports.TryTake(out string? report, TestLimits.Hang) ? report : throw new TimeoutException(string.Join('\n', Lines))
        );
}
