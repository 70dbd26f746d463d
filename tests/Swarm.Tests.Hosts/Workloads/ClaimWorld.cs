// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;
using NodeRole = Swarm.Api.NodeRole;

namespace Swarm.Tests.Hosts;

/// <summary>
/// Simulates jobs, keyed work and locks, with handlers that tests supply as delegates. Hosts use the default options, and the first three
/// are managers.
/// </summary>
internal sealed class ClaimWorld(ulong seed = 1) : SimulatedWorld<SimulatedMachine>(seed, keepsLogs: true)
{
    /// <summary>Gets or sets the application setup for hosts that start later.</summary>
    public Action<ISwarmBuilder> Application { get; set; } =
        static node => node.AddJob<Mail, MailHandler>().AddKeyedWork<Tenant>("tenant").AddLocks();

    /// <summary>Gets how many of the first hosts are managers.</summary>
    public int Managers { get; init; } = 3;

    /// <summary>Gets or sets the memory limit in bytes for hosts that start later, or null for no limit.</summary>
    public long? MemoryLimit { get; set; }

    /// <summary>Gets or sets the CPU limit of hosts that start later.</summary>
    public double? Cpus { get; set; }

    /// <summary>Gets additional DNS records. Machine names resolve automatically.</summary>
    public Dictionary<string, IPAddress[]> Dns { get; } = [];

    public Func<MailRun, Task> OnMail { get; set; } = static _ => Task.CompletedTask;

    public Func<TenantRun, Task> OnTenant { get; set; } = static run => Task.Delay(Timeout.InfiniteTimeSpan, run.Host.Host.Time, run.Stop);

    /// <summary>Gets all attempts that have started.</summary>
    public List<MailRun> Mails { get; } = [];

    /// <summary>Gets all keyed work runs that have started.</summary>
    public List<TenantRun> Tenants { get; } = [];

    /// <summary>Gets the leader, or any running host during an election.</summary>
    public SimulatedMachine Leader => FindLeader() ?? Machines.First(static m => !m.IsOff);

    public StoreView State => Leader.Node.Manager!.Writer.Committed;

    public ClaimWorld Start(int hosts = 3)
    {
        while (Machines.Count < hosts)
        {
            AddHost();
        }

        RunFor(2);
        return this;
    }

    public SimulatedMachine AddHost(bool waits = true)
    {
        int number = Machines.Count + 1;
        var host = new SimulatedMachine($"host-{number}", number);
        Start(host, number == 1 ? null : Join(Leader.Node, Leader.Endpoint, number <= Managers ? NodeRole.Manager : NodeRole.Worker));
        Machines.Add(host);
        Await(waits ? host.Started : Task.CompletedTask);
        return host;
    }

    /// <summary>Grants workers the same client permissions that peers have.</summary>
    public ClaimWorld TrustWorkers()
    {
        string id = State.All<Api.Objects.Cluster>().Single().Id;
        Call(0, c =>
            c.Node.Client.Clusters.UpdateAsync(id, static spec => spec.Annotations.Labels[WorkerClients.Label] = WorkerClients.Full)
        );
        return this;
    }

    public void Stop(SimulatedMachine machine)
    {
        Await(BeginStop(machine));
        Kill(machine);
    }

    /// <summary>Starts a call from a host's application without waiting for it.</summary>
    public Task<T> Begin<T>(int host, Func<Caller, Task<T>> call) =>
        Machines[host].Host.Create("caller").RunAsync(() => call(new Caller(Machines[host].Program.Services)));

    public T Call<T>(int host, Func<Caller, Task<T>> call) => Await(Begin(host, call));

    public void Call(int host, Func<Caller, Task> call) =>
        Await(Machines[host].Host.Create("caller").RunAsync(() => call(new Caller(Machines[host].Program.Services))));

    public SwarmException Fails(int host, Func<Caller, Task> call) => Assert.ThrowsAny<SwarmException>(() => Call(host, call));

    /// <summary>Sends an arbitrary command as the specified host.</summary>
    public void Send(int host, ClaimCommand command) => Call(host, c => c.Runner.CallAsync(command, default));

    /// <summary>Sends an action with an empty body for a claim.</summary>
    public void Send(int host, ClaimAction action, Claim claim) =>
        Send(
            host,
            WithAction(
                new ClaimCommand
                {
                    Work = claim.Work,
                    Key = claim.Key,
                    FencingToken = claim.FencingToken,
                },
                action
            )
        );

    /// <summary>Clones a command and sets its action, leaving the action's body empty.</summary>
    public static ClaimCommand WithAction(ClaimCommand target, ClaimAction action)
    {
        ClaimCommand command = target.Clone();
        Google.Protobuf.Reflection.FieldDescriptor field = ClaimCommand.Descriptor.Fields[(int)action];
        field.Accessor.SetValue(command, field.MessageType.Parser.ParseFrom(Array.Empty<byte>()));
        return command;
    }

    /// <summary>Enqueues a mail whose recipient is also its unique key, and returns the full job id.</summary>
    public string Enqueue(string key, string? group = null, int host = 0) =>
        Call(host, c => c.Jobs.EnqueueAsync(new Mail(key), new() { UniqueKey = key, Group = group })).Id;

    public EnqueueResult Enqueue(string to, EnqueueOptions options) =>
        Call(Machines.IndexOf(Leader), c => c.Jobs.EnqueueAsync(new Mail(to), options));

    /// <summary>Finds a stored mail by its key. Returns null if there is none, even if the history still has it.</summary>
    public JobInfo Find(string key) => Call(Machines.IndexOf(Leader), c => c.Mails.FindAsync(key))!;

    public int Starts(string id) => Mails.Count(run => run.To == id);

    /// <summary>Replaces the application for hosts that start later. Mails run in the default queue.</summary>
    public ClaimWorld With(
        Action<JobOptions>? job = null,
        Action<IServiceCollection>? services = null,
        Action<JobQueueOptions>? queue = null
    )
    {
        Application = node =>
        {
            node.AddJob<Mail, MailHandler>(job).AddKeyedWork<Tenant>("tenant").AddLocks();
            node.AddJobQueue(JobQueueOptions.DefaultName, queue);
            services?.Invoke(node.Services);
        };
        return this;
    }

    /// <summary>Calls <see cref="With"/> with only queue options, so it also discards earlier job options.</summary>
    public ClaimWorld WithQueue(Action<JobQueueOptions> queue) => With(queue: queue);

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
                // The manager closed the stream early. Awaiting the response surfaces the reason.
            }

            return await call;
        });

    public Claim[] Claims(string work) =>
        [.. State.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>().Where(c => c.Work == work)];

    protected override IPAddress[] Resolve(SimulatedMachine machine, string name) =>
        Dns.GetValueOrDefault(name) ?? base.Resolve(machine, name);

    protected override void OnBoot(SimulatedMachine machine)
    {
        base.OnBoot(machine);
        machine.Host.Load.MemoryLimit ??= MemoryLimit;
        machine.Host.Load.Cpus ??= Cpus;
    }

    protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
    {
        base.Configure(node, machine);
        node.Services.AddSingleton(this);
        Application(node);
    }
}

internal sealed record Caller(IServiceProvider Services)
{
    public IJobClient Jobs => Services.GetRequiredService<IJobClient>();

    public IJobBatches Batches => Services.GetRequiredService<IJobBatches>();

    public MailJobs Mails => new(Manager);

    public IJobSchedules Schedules => Services.GetRequiredService<IJobSchedules>();

    public IJobManager Manager => Services.GetRequiredService<IJobManager>();

    public IKeySet<Tenant> Keys => Services.GetRequiredService<IKeySet<Tenant>>();

    public IClusterLocks Locks => Services.GetRequiredService<IClusterLocks>();

    public ClaimRunner Runner => Services.GetRequiredService<ClaimRunner>();

    public SwarmNode Node => Services.GetRequiredService<SwarmNode>();
}

/// <summary>Manages the job kind "mail" by key. For a full job id, use <see cref="Caller.Manager"/>.</summary>
internal sealed class MailJobs(IJobManager manager)
{
    private const string Kind = "mail";

    /// <summary>Finds a stored mail, ignoring the history.</summary>
    public async Task<JobInfo?> FindAsync(string key) => await manager.FindAsync(GetId(key)) is { IsArchived: false } job ? job : null;

    public Task<IReadOnlyList<JobInfo>> ListAsync(JobListOptions? options = null) =>
        manager.ListAsync((options ?? new()) with { Kind = Kind });

    public Task<JobResult> WaitAsync(string key, JobWaitUntil until = JobWaitUntil.Completed) => manager.WaitAsync(GetId(key), until);

    public Task<JobChangeOutcome> CancelAsync(string key) => manager.CancelAsync(GetId(key));

    public Task<JobChangeOutcome> RetryAsync(string key) => manager.RetryAsync(GetId(key));

    public Task<JobChangeOutcome> DeleteAsync(string key) => manager.DeleteAsync(GetId(key));

    public Task<int> DeleteFailedAsync() => manager.DeleteFailedAsync(Kind);

    public Task PauseAsync() => manager.PauseKindAsync(Kind);

    public Task ResumeAsync() => manager.ResumeKindAsync(Kind);

    private static string GetId(string key)
    {
        // A full id would match no job, and the test could pass by accident.
        Assert.False(key.StartsWith($"{Kind}:", StringComparison.Ordinal), $"'{key}' is a job id. Pass its key, or use Caller.Manager.");
        return JobId.Create(Kind, key);
    }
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

    public DateTimeOffset? StoppedAt { get; set; }

    public bool IsRunning => StoppedAt is null && !_process.Crashed;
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
            run.StoppedAt = world.Loop.Now;
        }
    }
}
