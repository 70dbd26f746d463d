// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Manager;

namespace Swarm.Jobs.Tests;

/// <summary>Tests restoring a backup into a running application that has declared its own work, in simulated time.</summary>
public sealed class RestoreTests : IDisposable
{
    private const int Shards = 3;

    private readonly ClaimWorld _old = new();
    private readonly ClaimWorld _new = new(seed: 2);

    public static TheoryData<ulong> Seeds => [.. TestSeeds.Of(fast: 2, all: 100)];

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void RandomState_IsTheSameAfterARestore_AndRunsInTheSameOrder(ulong seed)
    {
        var random = new SeededRandom(seed);
        FillRandomly(Start(_old), random);
        List<BackupPart> backup = _old.SaveBackup();
        Start(_new, waits: random.Next(2) == 0, hosts: 1 + (2 * random.Next(2)));

        RestoreResponse response = _new.Restore(backup);
        _new.RunFor(5);

        Assert.Equal((0UL, 0), (response.Skipped, _new.Mails.Count));
        Assert.Equal(Describe(_old), Describe(_new));
        Assert.Equal(DescribeObjects(_old), DescribeObjects(_new));
        Assert.Equal(RunAll(_old), RunAll(_new));
    }

    [Fact]
    public void BackupOfSeveralEntries_HostsRunDuringTheRestore_AGroupKeepsItsOrder()
    {
        Start(_old).OnMail = static run => run.WorkAsync(3_600);
        string[] ids = [.. Enumerable.Range(0, 150).Select(static i => $"{999 - i}")];
        Array.ForEach(ids, id => Enqueue(_old, id, bytes: 20_000, group: "one"));

        Start(_new).Restore(_old.SaveBackup());
        _new.Until(() => _new.Mails.Count == ids.Length);

        Assert.Equal(ids, _new.Mails.Select(static run => run.Attempt.UniqueKey));
    }

    [Fact]
    public void ShardHasSavedItsOwnCheckpoint_ItKeepsIt_AndTheRestoreNamesIt()
    {
        Save(Start(_old), "0", "old");
        Save(Start(_new), "0", "new");

        RestoreResponse response = _new.Restore(_old.SaveBackup());
        _new.RunFor(5);

        Assert.Equal(1UL, response.Skipped);
        MessageAssert.Mentions(Assert.Single(response.Differences), "key '0'", "'tenant'", "different checkpoint");
        Assert.Equal("new", Owner(_new, "0").Context.Checkpoint);
    }

    [Fact]
    public void OwnerWithoutTheCheckpoint_CannotReplaceIt_WhileItStops()
    {
        Save(Start(_old), "0", "old");
        _new.OnTenant = static async run =>
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, run.Host.Host.Time, run.Stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await run.Context.SaveCheckpointAsync("from the start");
        };

        Start(_new).Restore(_old.SaveBackup());
        _new.RunFor(5);

        Assert.Equal("old", Owner(_new, "0").Context.Checkpoint);
    }

    [Fact]
    public void WaitsForRestore_NothingStartsAndHealthSaysWhy_UntilARestore_AndNotAgainAfterARestart()
    {
        Save(Start(_old), "0", "old");
        Start(_new, waits: true).Enqueue("early");
        _new.RunFor(120);
        Assert.Equal(0, _new.Tenants.Count + _new.Mails.Count + _new.State.Count<ClusterTask>());
        Assert.Contains("until a backup is restored", _new.Machines[0].Health.Description, StringComparison.Ordinal);

        _new.Restore(_old.SaveBackup());
        _new.Until(() => _new.Tenants.Count == Shards && _new.Mails.Count == 1 && _new.State.Count<ClusterTask>() == 1);
        _new.Stop(_new.Machines[0]);
        _new.Start(_new.Machines[0]);

        _new.Until(() => _new.Tenants.Count == 2 * Shards);
        Assert.All(_new.Tenants.Where(static run => run.Context.Key == "0"), static run => Assert.Equal("old", run.Context.Checkpoint));
    }

    [Fact]
    public void OtherNumberOfShards_NothingIsRestored()
    {
        Start(_old).Call(0, static c => c.Manager.PauseKindAsync("mail"));
        _old.Enqueue("a");

        Exception? error = Record.Exception(() => Start(_new, shards: 2).Restore(_old.SaveBackup()));

        MessageAssert.Mentions(error?.Message, "3 shards in the backup", "2 in this cluster");
        Assert.Empty(_new.Claims("job/mail"));
    }

    [Fact]
    public void BackupOfTheSameCluster_DoesNotPauseAJobAgain_AndSaysSo()
    {
        Start(_old).Call(0, static c => c.Manager.PauseKindAsync("mail"));
        List<BackupPart> backup = _old.SaveBackup();
        _old.Call(0, static c => c.Manager.ResumeKindAsync("mail"));

        MessageAssert.Mentions(Assert.Single(_old.Restore(backup).Differences), "work/job/mail", "changed");

        _old.Call(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")));
    }

    [Fact]
    public void SecondRestore_DoesNotPauseAJobAgain_AndSaysSo()
    {
        Start(_old).Call(0, static c => c.Manager.PauseKindAsync("mail"));
        List<BackupPart> backup = _old.SaveBackup();
        Start(_new).Restore(backup);
        _new.Call(0, static c => c.Manager.ResumeKindAsync("mail"));

        MessageAssert.Mentions(Assert.Single(_new.Restore(backup).Differences), "work/job/mail", "changed");

        _new.Call(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")));
    }

    [Fact]
    public void ClockOfTheNewClusterIsBehind_NewJobsStillComeLast()
    {
        Start(_old).Call(0, static c => c.Manager.PauseKindAsync("mail"));
        _old.RunFor(120);
        Enqueue(_old, "old", bytes: 1, group: "one");
        Start(_new).Restore(_old.SaveBackup());

        Enqueue(_new, "new", bytes: 1, group: "one");

        Assert.Equal(["old", "new"], _new.Claims("job/mail").OrderBy(static c => c.Position).Select(static c => c.Key));
    }

    [Fact]
    public void ClockOfTheNewClusterIsBehind_TheTokenOfALockStillGrows()
    {
        Start(_old).RunFor(120);
        long before = TakeLock(_old);

        Start(_new).Restore(_old.SaveBackup());

        Assert.True(TakeLock(_new) > before);

        static long TakeLock(ClaimWorld world) => world.Call(0, static c => c.Locks.TryAcquireAsync("invoice"))!.FencingToken;
    }

    [Fact]
    public void PreferredCluster_DoesNotPassItsPriorityOn()
    {
        Start(_old).Call(0, static c => c.Node.Client.Clusters.MarkPreferredAsync());

        Start(_new).Restore(_old.SaveBackup());

        Assert.Equal([ClusterStateLabels.RestoredLabel], _new.State.All<Cluster>().Single().Spec.Annotations.Labels.Keys);
    }

    private static ClaimWorld Start(ClaimWorld world, bool waits = false, int hosts = 1, int shards = Shards)
    {
        world.Application = node =>
        {
            node.Services.Configure<SwarmNodeOptions>(options => options.Recovery.WaitForRestore = waits);
            node.AddJob<Mail, MailHandler>(static job => job.Retry.MaxRetries = 0)
                .AddJobQueue("default", static queue => queue.Concurrency = 1)
                .AddKeyedWork<Tenant>("tenant", work => work.Shards = shards)
                .AddReplicated<Idle>("idle", replicas: 1)
                .AddKeyedWork<Account>("account")
                .AddLeaderOnly<Idle>("leader")
                .AddSchedule<Nightly>("nightly", "0 3 * * *")
                .AddLocks();
        };
        return world.Start(hosts);
    }

    private static void FillRandomly(ClaimWorld world, SeededRandom random)
    {
        world.OnMail = static run =>
            run.Attempt.UniqueKey.StartsWith("fails", StringComparison.Ordinal) ? throw new IOException() : Task.CompletedTask;
        for (int i = random.Next(6); i > 0; i--)
        {
            Enqueue(world, $"{(random.Next(2) == 0 ? "fails" : "succeeds")}-{i}", bytes: 1, group: null);
        }

        world.RunFor(2);
        world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
        for (int i = random.Next(150); i >= 0; i--)
        {
            int delay = random.Next(10) == 0 ? 600 + (100 * i) : 0;
            Enqueue(world, $"{random.NextUInt64():x}", random.Next(30_000), delay == 0 ? $"group-{random.Next(3)}" : null, delay);
        }

        Save(world, $"{random.Next(Shards)}", $"{random.NextUInt64()}");
        Save(world, $"{random.Next(Shards)}", $"{random.NextUInt64()}");
        world.Call(0, c => CreateObjectsAsync(c, random));
        ulong replicas = (ulong)random.Next(4);
        world.Call(0, c => c.Node.Client.Services.EditAsync("idle", spec => spec.Replicated.Replicas = replicas));
        world.RunFor(2);
    }

    // No host runs containers, so these services are stored but never run.
    private static async Task CreateObjectsAsync(Caller caller, SeededRandom random)
    {
        SwarmClient client = caller.Node.Client;
        Func<string, Task>[] steps =
        [
            name => caller.Services.GetRequiredService<IKeySet<Account>>().AddAsync(name),
            name => caller.Locks.TryAcquireAsync(name),
            name => client.Configs.ShareAsync(name, "{}"),
            name => client.Volumes.CreateAsync(VolumeBuilder.Create(name, "plugin")),
            name => client.Services.CreateAsync(ServiceBuilder.Global(name).Image("agent")),
            name => client.Services.CreateAsync(ServiceBuilder.ReplicatedBatchJob(name).Image("report").Schedule("0 4 * * *")),
            name => client.Services.CreateAsync(ServiceBuilder.Replicated(name).Image("web").Replicas(1, 5).ScaleOn("cpu=70%")),
            name => client.Services.CreateAsync(ServiceBuilder.Replicated(name).Image("db").Container(c => c.Volume(name, "/data"))),
            async name =>
            {
                await client.Networks.CreateAsync(NetworkBuilder.Overlay(name));
                await client.Services.CreateAsync(ServiceBuilder.Replicated(name, 2).Image("web").Network(name).Publish(0, 80));
                await client.Services.EditAsync(name, static spec => spec.Task.Container.Image = "web:2");
            },
            async name =>
            {
                var secret = new Api.SecretSpec
                {
                    Annotations = new() { Name = name },
                    Data = ByteString.CopyFromUtf8($"{random.NextUInt64()}"),
                };
                await client.Secrets.CreateAsync(secret);
                await client.Services.CreateAsync(
                    ServiceBuilder
                        .Replicated(name)
                        .Image("web")
                        .Container(c => c.Secret(name))
                        .Label("swarm.gateway.host", $"{name}.example")
                );
            },
            name => client.Clusters.UpdateAsync(caller.Node.ClusterId, spec => spec.Annotations.Labels[name] = "set"),
        ];
        for (int i = random.Next(25); i > 0; i--)
        {
            await steps[random.Next(steps.Length)]($"object-{i}");
        }
    }

    private static string[] DescribeObjects(ClaimWorld world) =>
        [
            .. world
                .State.All<Service>()
                .Where(static s => s.Spec.Annotations.Name != "idle")
                .Select(static s => $"{s.Id} {s.Spec} {s.PreviousSpec}"),
            .. world.State.All<Network>().Select(static n => $"{n.Id} {n.Spec}"),
            .. world.State.All<Secret>().Select(static s => $"{s.Id} {s.Spec}"),
            .. world.State.All<Config>().Select(static c => $"{c.Id} {c.Spec}"),
            .. world.State.All<Volume>().Select(static v => $"{v.Id} {v.Spec}"),
            .. world
                .State.All<Cluster>()
                .Single()
                .Spec.Annotations.Labels.Keys.Where(static l => !ClusterStateLabels.IsStateLabel(l))
                .Order(StringComparer.Ordinal),
            .. ClaimRecords.GetAllWork(world.State).Select(static w => $"{w.Work} {w.IsPaused} {w.Schedules}"),
            .. world.Claims("key/account").Select(static c => $"{c.Key} {c.State}"),
        ];

    private static string[] Describe(ClaimWorld world) =>
        [
            .. world
                .Claims("job/mail")
                .Select(static c =>
                    $"{c.Key} {c.State} {c.Position} {c.Job.Group} {c.DelayMs} {c.Failures} {c.Error} {c.Job.Arguments.Length} {c.Job.Result.Length}"
                ),
            .. Enumerable.Range(0, Shards).Select(shard => $"shard {shard}: {Owner(world, $"{shard}").Context.Checkpoint}"),
            $"{world.State.All<ClusterTask>().Count(static task => task is { DesiredState: Api.TaskState.Running, Status.State: Api.TaskState.Running })} replicas",
        ];

    // With several hosts, jobs in different groups can overtake each other.
    private static string[] RunAll(ClaimWorld world)
    {
        Dictionary<string, string> groups = world
            .Claims("job/mail")
            .ToDictionary(static c => c.Key, static c => c.DelayMs > 0 ? "delayed" : c.Job.Group);
        world.Mails.Clear();
        world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));
        world.RunFor(60);
        return [.. world.Mails.Select(static run => run.Attempt.UniqueKey).OrderBy(id => groups[id], StringComparer.Ordinal)];
    }

    private static void Enqueue(ClaimWorld world, string id, int bytes, string? group, int delay = 0) =>
        world.Call(0, c => c.Jobs.EnqueueAsync(
                new Mail(new string('x', bytes)),
                new()
                {
                    UniqueKey = id,
                    Group = group,
                    Delay = TimeSpan.FromSeconds(delay),
                }
            ));

    private static TenantRun Owner(ClaimWorld world, string key) => world.Tenants.Single(run => run.IsRunning && run.Context.Key == key);

    private static void Save(ClaimWorld world, string key, string checkpoint) =>
        world.Call(0, _ => Owner(world, key).Context.SaveCheckpointAsync(checkpoint));

    private sealed class Nightly : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Account : Idle;

    private class Idle : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
