// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Swarm.Agent;
using Swarm.Api.Objects;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

/// <summary>Creates nodes in this process. Only the test advances their clock.</summary>
internal sealed class NodeKit : ILoggerProvider, ILogger
{
    public const string ManagerAddress = "10.0.0.1:4242";
    private readonly InMemoryNetwork _network = TestIssuer.CreateNetwork();
    private readonly TestClusterMailboxes _mailboxes;
    private readonly ILoggerFactory _loggers;

    // A node that starts again with its identity also has its disk.
    private readonly ConcurrentDictionary<INodeIdentityStore, SimulatedDisk> _disks = new();

    public NodeKit()
    {
        Time.SetUtcNow(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
        _mailboxes = new TestClusterMailboxes(Time);
        _loggers = LoggerFactory.Create(b => b.AddProvider(this));
    }

    public FakeTimeProvider Time { get; } = new();

    public CertificateIssuer Issuer => TestIssuer.Instance;

    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>Gets the factory for the meters of the nodes. Null: each node creates its own.</summary>
    public IMeterFactory? Meters { get; init; }

    public SwarmNode Node(
        string name,
        INodeIdentityStore identity,
        SwarmNodeOptions options,
        ITaskStateStore? tasks = null,
        Func<INodeTransport, INodeTransport>? transport = null,
        IManagerDiscovery? discovery = null,
        string? host = null,
        IReadOnlyList<IExecutor>? executors = null,
        Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null
    )
    {
        options.Hostname = name;
        InMemoryHost place = _network.AddHost(host ?? name, _mailboxes.Create($"{name}/network"));
        INodeTransport wire = new InMemoryNodeTransport(place, _mailboxes.Create($"{name}/services"));
        return new SwarmNode(
            options,
            new SwarmNodeDependencies
            {
                Ids = TestIds.Create(),
                Seed = TestIds.NextSeed(),
                Executors = executors ?? [new InProcessExecutor(_mailboxes)],
                Identity = identity,
                Tasks = tasks ?? new InMemoryTaskStateStore(),
                Transport = transport?.Invoke(wire) ?? wire,
                Issuer = Issuer,
                Mailboxes = _mailboxes,
                Loggers = _loggers,
                Meters = Meters,
                Discovery = discovery,
                Network = new MachineNetwork
                {
                    Resolve = resolve ?? Dns.GetHostAddressesAsync,
                    HasAddress = static _ => true,
                    WatchAddresses = static _ => null,
                },
                ManagerState = new ManagerStateDirectory("/state", _disks.GetOrAdd(identity, static _ => new SimulatedDisk(1))),
            }
        );
    }

    public static SwarmNodeOptions Manager() => new() { Addresses = { Listen = ManagerAddress } };

    public static SwarmNodeOptions Worker(string token) => new() { Cluster = { JoinAddress = ManagerAddress, JoinToken = token } };

    public static string WorkerToken(SwarmNode manager) =>
        manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker;

    public static string ManagerToken(SwarmNode manager) =>
        manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;

    /// <summary>Waits until a log line contains a text.</summary>
    public Task LineAsync(string words) =>
        Eventually.TrueAsync(
            () => Lines.Any(l => l.Contains(words, StringComparison.Ordinal)),
            () => string.Join('\n', Lines.TakeLast(60)),
            $"the log contains '{words}'"
        );

    /// <summary>
    /// Advances the clock in steps of one second until a task completes. Between the steps, the nodes have as much time as they need.
    /// </summary>
    public async Task AdvanceUntilAsync(Task ending)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));

        // The task can have the same limit. It must end first, because its error names the missing result.
        using var limit = new CancellationTokenSource(TestLimits.Hang + TimeSpan.FromSeconds(10));
        while (!ending.IsCompleted)
        {
            await timer.WaitForNextTickAsync(limit.Token);
            await _mailboxes.WaitForIdleAsync().WaitAsync(limit.Token);
            Time.Advance(TimeSpan.FromSeconds(1));
        }

        await ending;
    }

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Lines.Enqueue($"{logLevel}: {formatter(state, exception)}");

    public void Dispose() => _mailboxes.ThrowIfFailed();
}
