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

/// <summary>A real application with one node, in real time and with a socket. It keeps its state directory between two starts.</summary>
internal sealed class WorkHost
{
    private readonly string _directory;

    public WorkHost(string directory) => _directory = directory;

    /// <summary>Gets the address of the manager part.</summary>
    public string Address { get; } = $"127.0.0.1:{TestPorts.Take()}";

    /// <summary>Gets or sets the name of the environment for the next start.</summary>
    public string Environment { get; set; } = Environments.Production;

    /// <summary>Gets the node of the running program.</summary>
    public SwarmNode Node { get; private set; } = null!;

    public LogRecorder Log { get; } = new();

    /// <summary>Gets the log lines of the level Information and above.</summary>
    public ConcurrentQueue<string> Lines => Log.Lines;

    /// <summary>Gets the texts that the work reported.</summary>
    public BlockingCollection<string> Reports { get; } = [];

    /// <summary>Starts the program, runs the check, and stops the program.</summary>
    public async Task RunAsync(Action<ISwarmBuilder> add, Func<SwarmClient, Task> check)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { EnvironmentName = Environment }
        );
        builder.Logging.ClearProviders().AddProvider(Log);
        builder.Services.AddSingleton(Reports);

        // A busy machine must not stop leader-only work.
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

    /// <summary>Waits for the next text that the work reports.</summary>
    public Task<string> NextReportAsync() =>
        Task.Run(() =>
            Reports.TryTake(out string? report, TestLimits.Hang) ? report : throw new TimeoutException(string.Join('\n', Lines))
        );
}
