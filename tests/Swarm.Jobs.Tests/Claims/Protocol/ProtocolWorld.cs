// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Three hosts and a leader that run the real claim code on models of Raft and gRPC, without nodes. A seed costs a fraction of what it does
/// in <see cref="ClaimWorld"/>. Host clocks drift by up to 10%.
/// </summary>
internal sealed class ProtocolWorld
{
    private const int MaxNodes = 7;

    private readonly SimulatedHost _wire;
    private readonly bool _keepsLogs;
    private ModelLeader? _former;
    private int _nodes;

    public ProtocolWorld(ulong seed, bool keepsLogs)
    {
        _keepsLogs = keepsLogs;
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        Random = Loop.ForkRandom();
        Shop = new SimulatedShop(Loop);
        _wire = Loop.AddHost("wire");
        Leader = new ModelLeader(this, previous: null);
        Loop.RunUntil(() => Leader.Writer.IsLeading, TimeSpan.FromSeconds(1));
        _ = Leader.Writer.SubmitAsync("nodes", static tx =>
            Enumerable.Range(1, MaxNodes).ToList().ForEach(i => tx.Create(new Api.Objects.Node { Id = $"host{i}" }))
        );
        Hosts = [StartNew(), StartNew(), StartNew()];
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public SeededRandom Random { get; }

    public SimulatedShop Shop { get; }

    public ModelLeader Leader { get; private set; }

    public Application[] Hosts { get; }

    public List<string> Log { get; } = [];

    public TimeSpan UpTo(double seconds) => Random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(seconds));

    public void After(TimeSpan delay, Action action) =>
        _wire.Time.CreateTimer(static due => ((Action)due!)(), action, delay, Timeout.InfiniteTimeSpan);

    public ILogger CreateLogger(SimulatedHost host) =>
        _keepsLogs ? new SimulatedLoggers(text => Log.Add($"{Loop.Now:HH:mm:ss.fff} {host.Name}: {text}")) : NullLogger.Instance;

    public void Elect(TimeSpan electionTime)
    {
        if (Leader.HasQuorum)
        {
            _former = Leader;
            Leader.LoseQuorum(untilNoticed: UpTo(20));
            After(electionTime, () => Leader = new ModelLeader(this, Leader));
        }
    }

    public Application StartNew() => Start($"host{++_nodes}");

    public Application Start(string name)
    {
        SimulatedHost host = Loop.AddHost(name);
        var ids = new SeededIdGenerator(Random.Fork());
        var lifetime = new ApplicationLifetime(NullLogger<ApplicationLifetime>.Instance);
        IServiceCollection services = new ServiceCollection()
            .AddSingleton<IMailboxFactory>(host)
            .AddSingleton<IIdGenerator>(ids)
            .AddSingleton<ExceptionText, SimulatedExceptionText>()
            .AddSingleton<IHostApplicationLifetime>(lifetime)
            .AddSingleton<SwarmNode>(new AbsentNode())
            .AddSingleton(built => CreateRunner(host, [.. ClaimRegistration.GetAllWork(built)], ids.NewId()));
        Shop.AddTo(new Builder(services));
        ServiceProvider provider = services.BuildServiceProvider();
        ClaimRunner runner = provider.GetRequiredService<ClaimRunner>();
        runner.Start([]);
        List<IHostedService> hosted = [.. provider.GetServices<IHostedService>()];
        Mailbox main = host.Create("main");
        hosted.ForEach(service => main.Post(() => service.StartAsync(default)));
        return new Application(host, () => main.Post(StopAsync));

        async Task StopAsync()
        {
            lifetime.StopApplication();
            await runner.DrainAsync(default);
            await runner.StopAsync(default);
            After(TimeSpan.Zero, host.Crash);
        }
    }

    private ClaimRunner CreateRunner(SimulatedHost host, ClaimWork[] work, string hostId)
    {
        var mailboxes = new DriftingMailboxes(host, 0.9 + (0.2 * Random.NextDouble()));
        var connection = new ClaimConnection(_ => Connect(), static current => ((ModelConnection)current).HasFailed);
        return new ClaimRunner(
            work,
            connection,
            mailboxes,
            hostId,
            LeaseTimes.Default with
            {
                LongDuration = TimeSpan.FromSeconds(15),
            },
            CreateLogger(host)
        );

        ModelConnection Connect()
        {
            ModelLeader reached = _former is { Writer.IsLeading: true } && Random.Next(5) == 0 ? _former : Leader;
            return new ModelConnection(this, host.Name, mailboxes.Time, reached);
        }
    }

    public sealed record Application(SimulatedHost Process, Action BeginStop);

    private sealed record Builder(IServiceCollection Services) : ISwarmBuilder;

    private sealed class AbsentNode : SwarmNode;
}
