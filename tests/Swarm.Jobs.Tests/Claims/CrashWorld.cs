// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>Peers with every kind of work, any of which can crash its process. A supervisor restarts the hosts.</summary>
internal sealed class CrashWorld(ulong seed, bool hasVolumes = true)
    : SimulatedWorld<SimulatedMachine>(seed, keepsLogs: true, passesObjects: true)
{
    private readonly List<(string Name, SimulatedHost Process)> _runs = [];
    private SimulatedHost _supervisor = null!;

    /// <summary>Gets or sets which work crashes, by names such as "key/3", "leader", "replica/web.1" or "job/long-0".</summary>
    public Func<string, bool> IsPoison { get; set; } = static _ => false;

    /// <summary>Gets or sets the seconds from the start of poison work to its crash. Null: from 1 to 5.</summary>
    public double? CrashAfter { get; set; }

    /// <summary>Gets the seconds that the supervisor takes to restart a host.</summary>
    public double RestartAfter { get; init; } = 10;

    public string Build { get; set; } = "first";

    public int Crashes { get; private set; }

    public string[] Running =>
        [.. _runs.Where(static run => !run.Process.Crashed).Select(static run => run.Name).Distinct().Order(StringComparer.Ordinal)];

    public bool IsHealthy => Machines.TrueForAll(static m => !m.IsOff && m.Health.Status == HealthStatus.Healthy);

    public IEnumerable<Claim> Claims =>
        FindLeader()!.Node.Manager!.Writer.Committed.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>();

    public void Start(int hosts, int keys = 9, int endlessJobs = 0)
    {
        _supervisor = Loop.AddHost("supervisor");
        Machines.AddRange(Enumerable.Range(1, hosts).Select(static number => new SimulatedMachine($"host-{number}", number)));
        PowerOnAll();
        RunFor(15);
        Call(c => c.Services.GetRequiredService<IKeySet<Key>>().SetAsync(Enumerable.Range(0, keys).Select(static key => $"{key}")));
        for (int i = 0; i < endlessJobs; i++)
        {
            Call(c => c.Jobs.EnqueueAsync(new Mail($"long-{i}")));
        }

        RunFor(30);
    }

    /// <summary>Enqueues a short job four times per second.</summary>
    public void RunWithJobs(int seconds)
    {
        for (int i = 0; i < seconds * 4; i++)
        {
            if (FindLeader() is { } leader)
            {
                _ = leader.Host.Create("caller").RunAsync(() => new Caller(leader.Program.Services).Jobs.EnqueueAsync(new Mail("short")));
            }

            RunFor(0.25);
        }
    }

    public void Call(Func<Caller, Task> call) =>
        Await(FindLeader()!.Host.Create("caller").RunAsync(() => call(new Caller(FindLeader()!.Program.Services))));

    public SimulatedMachine HostOf(string name) => Machines.First(m => !m.IsOff && _runs.Contains((name, m.Host)));

    public void Crash(SimulatedMachine machine)
    {
        if (!machine.IsOff)
        {
            Crashes++;
            Kill(machine, cutsPower: false);
            machine.Directory = hasVolumes ? machine.Directory : MachineDirectory.Create();
            After(RestartAfter, () => Start(machine));
        }
    }

    protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
    {
        if (Machines.Count == 1)
        {
            base.Configure(node, machine);
        }

        node.Services.AddSingleton(this)
            .Configure<SwarmNodeOptions>(options =>
            {
                if (Machines.Count > 1)
                {
                    options.Peers = [.. Machines.Select(static m => m.Name)];
                    options.Secret = "0123456789abcdef0123456789abcdef";
                }

                options.Storage.IsEphemeral = !hasVolumes;
                options.Placement.EngineLabels[NodeProcesses.BuildLabel] = Build;
            });
        node.AddJob<Mail, Handler>()
            .AddKeyedWork<Key>("tenant")
            .AddLeaderOnly<Singleton>("billing")
            .AddReplicated<Replica>("web")
            .AddReplicated<Replica>("api", replicas: 3);
    }

    private void After(double seconds, Action action) =>
        _supervisor.Time.CreateTimer(_ => action(), null, TimeSpan.FromSeconds(seconds), Timeout.InfiniteTimeSpan);

    private async Task RunAsync(string name, SimulatedMachine machine, CancellationToken stop)
    {
        SimulatedHost process = machine.Host;
        _runs.Add((name, process));
        try
        {
            while (CrashAfter != 0 || !IsPoison(name))
            {
                double seconds = CrashAfter > 0 ? CrashAfter.Value : 1 + (4 * Random.NextDouble());
                await Task.Delay(TimeSpan.FromSeconds(seconds), process.Time, stop);
                if (IsPoison(name))
                {
                    break;
                }
            }

            // A host cannot be killed during its own turn. The pause keeps it from doing anything more.
            process.Pause(TimeSpan.FromSeconds(1));
            After(0, () => Crash(machine));
            await Task.Delay(Timeout.InfiniteTimeSpan, process.Time, CancellationToken.None);
        }
        finally
        {
            _runs.Remove((name, process));
        }
    }

    private sealed class Handler(CrashWorld world, SimulatedMachine host) : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken) =>
            job.To == "short"
                ? Task.Delay(TimeSpan.FromMilliseconds(20), host.Host.Time, cancellationToken)
                : world.RunAsync($"job/{job.To}", host, cancellationToken);
    }

    private sealed class Key(CrashWorld world, SimulatedMachine host, KeyContext key) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => world.RunAsync($"key/{key.Key}", host, stoppingToken);
    }

    private sealed class Singleton(CrashWorld world, SimulatedMachine host) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => world.RunAsync("leader", host, stoppingToken);
    }

    private sealed class Replica(CrashWorld world, SimulatedMachine host, InProcessTaskContext task) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
            world.RunAsync($"replica/{task.WorkName}.{task.Slot}", host, stoppingToken);
    }
}
