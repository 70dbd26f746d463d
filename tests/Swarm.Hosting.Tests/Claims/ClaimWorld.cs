// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Agent.Internal;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Hosts;
using Swarm.Hosting.Tests.Life;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;

namespace Swarm.Hosting.Tests.Claims;

/// <summary>Complete hosts with the default options, in simulated time. The first three are managers. Their work calls the delegates of this class.</summary>
internal sealed class ClaimWorld : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private readonly InMemoryNetwork _connections;
    private readonly SimulatedCertificateIssuer _issuer;
    private readonly SeededRandom _random;
    private string _joinToken = "";

    public ClaimWorld(ulong seed = 1)
    {
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        _issuer = new SimulatedCertificateIssuer(Loop.ForkRandom());
        _random = Loop.ForkRandom();
        _connections = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer });
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public List<SimulatedMachine> Hosts { get; } = [];

    public List<string> Log { get; } = [];

    /// <summary>Gets or sets the work of the hosts that start from now on.</summary>
    public Action<ISwarmBuilder> Application { get; set; } =
        static node => node.AddJobQueue<Mail, MailHandler>().AddKeyedWork<Tenant>("tenant").AddLocks();

    /// <summary>Gets or sets the memory of the hosts that start from now on. Null: no limit.</summary>
    public long? MemoryLimit { get; set; }

    public Func<MailRun, Task> OnMail { get; set; } = static _ => Task.CompletedTask;

    public Func<TenantRun, Task> OnTenant { get; set; } = static run => Task.Delay(Timeout.InfiniteTimeSpan, run.Host.Host.Time, run.Stop);

    /// <summary>Gets all attempts that have started.</summary>
    public List<MailRun> Mails { get; } = [];

    /// <summary>Gets all starts of keys.</summary>
    public List<TenantRun> Tenants { get; } = [];

    public SimulatedMachine Leader => Hosts.Where(static h => !h.IsOff).MaxBy(static h => h.Node.Manager?.Writer.LeadingTerm ?? 0)!;

    public StoreView State => Leader.Node.Manager!.Writer.Committed;

    public ClaimWorld Start(int hosts = 3)
    {
        while (Hosts.Count < hosts)
        {
            AddHost();
        }

        RunFor(2);
        return this;
    }

    public SimulatedMachine AddHost(bool waits = true)
    {
        if (Hosts.Count > 0)
        {
            Api.JoinTokens tokens = State.All<Api.Objects.Cluster>().Single().RootCa.JoinTokens;
            _joinToken = Hosts.Count < 3 ? tokens.Manager : tokens.Worker;
        }

        var host = new SimulatedMachine(Hosts.Count + 1);
        Start(host, Hosts.Count == 0 ? "" : $"{Leader.Address}:4242");
        Hosts.Add(host);
        Await(waits ? host.Started : Task.CompletedTask);
        return host;
    }

    public void Start(SimulatedMachine machine, string joinAddress = "", bool forcesNewCluster = false)
    {
        SimulatedHost host = Loop.AddHost(machine.Name, machine.ClockOffset);
        machine.Host = host;
        host.IsMeasured = true;
        host.Load.MemoryLimit = machine.MemoryLimit ?? MemoryLimit;
        machine.Meters ??= new SimulatedMeters();
        var dependencies = new SwarmNodeDependencies
        {
            Executors = [],
            Identity = machine.Directory.Identity,
            Tasks = machine.Directory.Tasks,
            Transport = new InMemoryNodeTransport(_connections.AddHost(machine.Name, host.CreateVital("network")), host.Create("services"))
            {
                VitalServices = host.CreateVital("links"),
            },
            Issuer = _issuer,
            Mailboxes = host,
            Ids = new SeededIdGenerator(_random.Fork()),
            ManagerState = new ManagerStateDirectory("/state", machine.Directory.Disk)
            {
                LogOptions = static path => new RaftDiskOptions { Directory = path, SegmentBytes = RaftDiskOptions.MinSegmentBytes },
            },
            Loggers = new SimulatedLoggers(text => Log.Add($"{Loop.Now:HH:mm:ss.fff} {machine.Name}: {text}")),
        };
        var options = new SwarmNodeOptions
        {
            Hostname = machine.Name,
            Addresses = { Listen = $"{machine.Address}:4242" },
            Cluster = { JoinAddress = joinAddress, JoinToken = joinAddress.Length > 0 ? _joinToken : "" },
            Recovery = { ForceNewCluster = forcesNewCluster },
        };
        machine.Program = new TestNodeHost(options, dependencies, node =>
        {
            node.Services.AddSingleton(this).AddSingleton(machine).AddSingleton<IMeterFactory>(machine.Meters);
            Application(node);
        });
        machine.Started = host.Create("start").RunAsync(() => machine.Program.StartServicesAsync());
    }

    public void Kill(SimulatedMachine machine, bool silently = false)
    {
        machine.Host.Crash();
        _connections.Crash(machine.Name, silently);
        machine.Directory.Disk.CutPower();
    }

    public void Stop(SimulatedMachine machine)
    {
        Await(machine.Host.Create("stop").RunAsync(machine.Program.StopAsync));
        Kill(machine);
    }

    public void RunFor(double seconds) => Loop.RunFor(TimeSpan.FromSeconds(seconds));

    /// <summary>Runs until a condition is true, and returns the simulated seconds.</summary>
    public double Until(Func<bool> condition)
    {
        DateTimeOffset start = Loop.Now;
        Assert.True(Loop.RunUntil(condition, Limit), string.Join('\n', Log.TakeLast(10)));
        return (Loop.Now - start).TotalSeconds;
    }

    /// <summary>Starts a call in the application of a host.</summary>
    public Task<T> Begin<T>(int host, Func<Caller, Task<T>> call) =>
        Hosts[host].Host.Create("caller").RunAsync(() => call(new Caller(Hosts[host].Program.Services)));

    public T Call<T>(int host, Func<Caller, Task<T>> call) => Await(Begin(host, call));

    public void Call(int host, Func<Caller, Task> call) =>
        Await(Hosts[host].Host.Create("caller").RunAsync(() => call(new Caller(Hosts[host].Program.Services))));

    public SwarmException Fails(int host, Func<Caller, Task> call) => Assert.ThrowsAny<SwarmException>(() => Call(host, call));

    /// <summary>Sends any command with the identity of a host.</summary>
    public void Send(int host, ClaimAction action, Claim claim) =>
        Call(host, c => c.Runner.CallAsync(new ClaimCommand { Action = action, Claim = claim }, default));

    public T Await<T>(Task<T> task)
    {
        Await((Task)task);
        return task.Result;
    }

    public void Await(Task task)
    {
        Until(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    public string Enqueue(string id, string? group = null, int host = 0) =>
        Call(host, c => c.Jobs.EnqueueAsync(new Mail(id), new() { Id = id, Group = group })).Id;

    public JobInfo Find(string id) => Call(Hosts.IndexOf(Leader), c => c.Queues.GetQueue<Mail>().FindAsync(id))!;

    public int Starts(string id) => Mails.Count(run => run.To == id);

    public int Logged(string text) => Log.Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Lets the next hosts run the job of mails with other options, and locks.</summary>
    public ClaimWorld With(Action<JobQueueOptions> job, Action<IServiceCollection>? services = null)
    {
        Application = node =>
        {
            node.AddJobQueue<Mail, MailHandler>(job).AddKeyedWork<Tenant>("tenant").AddLocks();
            services?.Invoke(node.Services);
        };
        return this;
    }

    public List<BackupPart> SaveBackup() => Call(0, static async c =>
        {
            using AsyncServerStreamingCall<BackupPart> call = new Backup.BackupClient(c.Node.Client.Invoker).Save(new());
            List<BackupPart> parts = [];
            while (await call.ResponseStream.MoveNext(default))
            {
                parts.Add(call.ResponseStream.Current);
            }

            return parts;
        });

    public RestoreResponse Restore(List<BackupPart> parts) => Call(0, async c =>
        {
            using AsyncClientStreamingCall<RestoreRequest, RestoreResponse> call = new Backup.BackupClient(c.Node.Client.Invoker).Restore();
            try
            {
                await call.RequestStream.WriteAsync(new RestoreRequest { Settings = new RestoreSettings() });
                foreach (BackupPart part in parts)
                {
                    await call.RequestStream.WriteAsync(new RestoreRequest { Part = part });
                }

                await call.RequestStream.CompleteAsync();
            }
            catch (InvalidOperationException)
            {
                // The manager has ended the call. The response has the reason.
            }

            return await call;
        });

    public Claim[] Claims(string work) =>
        [.. State.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>().Where(c => c.Work == work)];

    public void Dispose() => Hosts.ForEach(static host => host.Meters?.Dispose());
}

internal sealed record Caller(IServiceProvider Services)
{
    public IJobClient Jobs => Services.GetRequiredService<IJobClient>();

    public JobQueues Queues => Services.GetRequiredService<JobQueues>();

    public JobSchedules Schedules => Services.GetRequiredService<JobSchedules>();

    public IKeySet<Tenant> Keys => Services.GetRequiredService<IKeySet<Tenant>>();

    public IClusterLocks Locks => Services.GetRequiredService<IClusterLocks>();

    public ClaimRunner Runner => Services.GetRequiredService<ClaimRunner>();

    public SwarmNode Node => Services.GetRequiredService<SwarmNode>();
}

internal sealed record Mail(string To);

internal sealed record MailRun(string To, JobAttempt Attempt, SimulatedMachine Host, DateTimeOffset Started, CancellationToken Stop)
{
    public Task WorkAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Host.Host.Time, Stop);

    public Task ReturnAsync(string result)
    {
        Attempt.SetResultText(result);
        return Task.CompletedTask;
    }

    public Caller Caller { get; } = new(Host.Program.Services);

    public Task HangAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Host.Host.Time, CancellationToken.None);
}

internal sealed record TenantRun(KeyContext Context, SimulatedMachine Host, DateTimeOffset Started, CancellationToken Stop)
{
    private readonly SimulatedHost _process = Host.Host;

    public DateTimeOffset? Ended { get; set; }

    public bool IsRunning => Ended is null && !_process.Crashed;
}

internal sealed class MailHandler(ClaimWorld world, SimulatedMachine host) : IJobHandler<Mail>
{
    public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        world.Mails.Add(new MailRun(job.To, attempt, host, world.Loop.Now, cancellationToken));
        return world.OnMail(world.Mails[^1]);
    }
}

internal sealed class Tenant(ClaimWorld world, SimulatedMachine host, KeyContext key) : SimulatedService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var run = new TenantRun(key, host, world.Loop.Now, stoppingToken);
        world.Tenants.Add(run);
        try
        {
            await world.OnTenant(run);
        }
        finally
        {
            run.Ended = world.Loop.Now;
        }
    }
}
