// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.AspNetCore.DataProtection;
using Swarm.EntityFrameworkCore;
using Swarm.Raft.Hosting;

namespace Swarm.Upgrade.Host;

/// <summary>Writes, describes and uses everything that an application can store, through the public API.</summary>
internal sealed class StoredData(IServiceProvider services, SwarmClient swarm, Journal journal)
{
    public const string Image = "swarm-test:latest";

    public static BackupKey Key { get; } = new("the key of the upgrade tests, which protects nothing");

    private IJobClient Jobs => services.GetRequiredService<IJobClient>();

    private IJobManager Manager => services.GetRequiredService<IJobManager>();

    private IJobSchedules Schedules => services.GetRequiredService<IJobSchedules>();

    private IDataProtector Protector => services.GetRequiredService<IDataProtectionProvider>().CreateProtector("upgrade");

    public async Task WriteAsync()
    {
        // With short intervals, part of the state is in a snapshot, and the rest in the log.
        var cluster = await swarm.Clusters.ResolveAsync("default");
        await swarm.Clusters.UpdateAsync(cluster.Id, static spec => spec.Raft.SnapshotInterval = 30);
        for (int i = 0; i < 25; i++)
        {
            await services.GetRequiredService<RaftGroup<Add, long>>().ProposeAsync(new Add(2));
        }

        await WriteJobsAsync();
        await UseWorkspaceAsync("alice", "echo notes >/work/notes; echo home >/home/notes; rm /bin/yes", suspend: true);
#if !BASELINE_efafaf4db
        await services.GetRequiredService<StoredSnapshots>().WriteAsync();
#endif
        await WriteObjectsAsync();
        await File.WriteAllTextAsync(At("protected"), Protector.Protect("a cookie"));
        await using (IClusterLock held = await services.GetRequiredService<IClusterLocks>().AcquireAsync("import"))
        {
            await File.WriteAllTextAsync(At("token"), $"{held.FencingToken}");
        }

        (await swarm.Clients.CreateAsync("admin")).Save(At("admin.swarm"));
        (await swarm.Clients.CreateAsync("reader", isReadOnly: true)).Save(At("reader.swarm"));
        await swarm.Backups.SaveAsync(At("encrypted.backup"), new() { Key = Key });
#if BASELINE_efafaf4db
        await swarm.Backups.SaveAsync(At("plain.backup"));
#else
        await swarm.Backups.SaveAsync(At("plain.backup"), new() { Unencrypted = true });
#endif
    }

    public async Task FillOutboxAsync()
    {
        ShopDb db = services.GetRequiredService<ShopDb>();
        await db.Database.EnsureCreatedAsync();
        IJobClient outbox = services.GetRequiredService<JobOutbox>().For(db);
        EnqueueResult first = await outbox.EnqueueAsync(new Mail("outbox"));
        await outbox.EnqueueAsync(new Mail("after the outbox"), new() { After = first.Id });
        await db.SaveChangesAsync();
    }

    /// <summary>Describes the cluster, one object to a line. Lines about what a backup omits start with "local".</summary>
    public async Task<string> DescribeAsync()
    {
        List<string> lines = [];
        foreach (JobInfo job in (await Manager.ListAsync()).Where(static job => job.UniqueKey.StartsWith('k')))
        {
            lines.Add(
                $"job {job.Id} {job.State} {job.ArgumentsJson} {job.Failures} {job.Error?.Message} {job.Result?.Text} {job.AddedAt:O}"
            );
            if (job.Kind == "mail")
            {
                IEnumerable<JobAttemptInfo> attempts = await Manager.GetAttemptsAsync(job.Id) ?? [];
                lines.AddRange(
                    attempts.Select(a =>
                        $"local attempt {job.Id} {a.Number} {a.Outcome} {a.StartedAt:O} {a.Error?.Message} {a.StackTrace?.Length}"
                    )
                );
            }
        }

        await foreach (JobInfo job in Manager.ListHistoryAsync(new() { Kind = "mail", State = JobState.Succeeded }))
        {
            lines.AddRange(job.UniqueKey.StartsWith('k') ? [$"local history {job.Id} {job.ArgumentsJson} {job.Result?.Text}"] : []);
        }

        lines.AddRange((await Schedules.ListAsync()).Select(static s => $"schedule {s.Id} {s.Cron} {s.Options.TimeZone} {s.IsPaused}"));
        lines.AddRange((await services.GetRequiredService<IKeySet<Tenant>>().ListAsync()).Select(static key => $"key {key}"));
        lines.AddRange((await swarm.Resources.ListAsync(Publisher.Pages)).Select(static p => $"page {p.Id} {p.Name} {p.Spec} {p.Status}"));
        lines.AddRange((await swarm.Secrets.ListAsync()).Select(static s => $"secret {s.Id} {s.Spec}"));
        lines.AddRange((await swarm.Configs.ListAsync()).Select(static c => $"config {c.Id} {c.Spec}"));
        lines.AddRange((await swarm.Networks.ListAsync(new() { Names = { "back" } })).Select(static n => $"network {n.Id} {n.Spec}"));
        lines.AddRange((await swarm.Services.ListAsync()).Select(static s => $"service {s.Id} {s.Spec}"));
        lines.AddRange((await swarm.Nodes.ListAsync()).Select(static n => $"local node {n.Id} {n.Spec} {n.Status.State}"));
        lines.AddRange((await swarm.Clients.ListAsync()).Select(static c => $"local client {c}"));
        lines.AddRange(
            (await swarm.Tasks.ListAsync())
                .Where(static t => t.ServiceId.Length > 0)
                .Select(static t => $"local task {t.Id} {t.NodeId} {t.Status.State}")
        );
        lines.AddRange(
            await swarm.Sandboxes.ListAsync().Select(static s => $"local sandbox {s.Id} {s.State} {s.NodeId} {s.Generation}").ToListAsync()
        );
#if !BASELINE_efafaf4db
        lines.AddRange(await services.GetRequiredService<StoredSnapshots>().DescribeAsync());
#endif
        return string.Join('\n', lines.Order(StringComparer.Ordinal));
    }

    public Task RestoreAsync(string name) => swarm.Backups.RestoreAsync(At($"{name}.backup"), new() { Key = name == "plain" ? null : Key });

    /// <summary>Releases all waiting work, and returns what the secret and the protected data contain.</summary>
    public async Task<string> UseBackedUpAsync()
    {
        journal.Add("repair");
        await Manager.ResumeKindAsync("invoice");
        await Manager.RetryManyAsync(["mail:k-failed", "mail:k-retried", "mail:k-canceled", "mail:k-delayed"]);
        await Schedules.TriggerAsync("digest");
        RunResult secret = await swarm.RunAsync(
            RunBuilder.Image(Image).Command("cat", "/run/secrets/password").Container(static c => c.Secret("password"))
        );
        return $"{secret.StandardOutput}, {Protector.Unprotect(await File.ReadAllTextAsync(At("protected")))}";
    }

    /// <summary>Uses what no backup contains.</summary>
    public async Task<string> UseLocalAsync()
    {
        await using SwarmClient admin = SwarmClient.FromFile(At("admin.swarm"));
        await using SwarmClient reader = SwarmClient.FromFile(At("reader.swarm"));
        await admin.Configs.ShareAsync("flags", "{}");
        await using IClusterLock held = await services.GetRequiredService<IClusterLocks>().AcquireAsync("import");
        bool isNewer = held.FencingToken > long.Parse(await File.ReadAllTextAsync(At("token")), provider: null);
        long count = await services.GetRequiredService<RaftGroup<Add, long>>().ProposeAsync(new Add(1));
        return $"{(await reader.Nodes.ListAsync()).Count} nodes, newer token: {isNewer}, count: {count}";
    }

    public async Task<string> UseWorkspaceAsync(string id, string script, bool suspend)
    {
        var workspace = Sandbox
            .Image(Image)
            .Directory("/work")
            .Container(c => c.Volume($"home-{id}", "/home"))
            .SuspendWhenIdle(TimeSpan.FromMinutes(30));
        Sandbox box = await swarm.Sandboxes.GetOrCreateAsync(id, workspace);
        RunResult result = await box.ExecAsync(["sh", "-ec", script]);
        if (suspend)
        {
            await box.SuspendAsync();
        }

        await box.RefreshAsync();
        return $"{result.StandardOutput}{result.StandardError}{(box.ExpiresAt is null ? "never expires" : "expires")}";
    }

    private string At(string name) => Path.Combine(journal.Folder, name);

    // Keys that start with "k" mark the jobs that DescribeAsync lists.
    private async Task WriteJobsAsync()
    {
        await Manager.PauseKindAsync("invoice");
        var headers = new Dictionary<string, string> { ["culture"] = "de-AT" };
        EnqueueResult waiting = await Jobs.EnqueueAsync(
            new Invoice("M\u00fcller", 500.25m, DayOfWeek.Friday),
            new()
            {
                UniqueKey = "k-waiting",
                Group = "g",
                Partition = "acme",
                Priority = 3,
                Headers = headers,
            }
        );
        await Jobs.EnqueueAsync(new Mail("continuation"), new() { UniqueKey = "k-continuation", After = waiting.Id });
        JobBatch batch = await services.GetRequiredService<IJobBatches>().StartAsync(new Mail("batch"), new() { UniqueKey = "k-batch" });
        await Jobs.EnqueueAsync(new Invoice("member", 1, DayOfWeek.Monday), new() { UniqueKey = "k-member", Batch = batch });
        await batch.CloseAsync();
        foreach (string state in new[] { "succeeded", "failed", "retried", "delayed", "canceled" })
        {
            TimeSpan delay = TimeSpan.FromDays(state is "delayed" or "canceled" ? 30 : 0);
            await Jobs.EnqueueAsync(new Mail(state), new() { UniqueKey = $"k-{state}", Delay = delay });
        }

        await Manager.CancelAsync("mail:k-canceled");
        await Manager.WaitAsync("mail:k-succeeded");
        await Jobs.EnqueueAsync(new Import(), new() { UniqueKey = "k-running" });
        await Schedules.SetAsync("digest", "0 7 1 1 *", new Mail("digest"), new() { TimeZone = "America/New_York" });
        await Schedules.PauseAsync("nightly");
        await services.GetRequiredService<IKeySet<Tenant>>().AddAsync("acme");
    }

    private async Task WriteObjectsAsync()
    {
        await swarm.Secrets.CreateAsync(
            new()
            {
                Annotations = new() { Name = "password" },
                Data = ByteString.CopyFromUtf8("s3cret"),
            }
        );
        await swarm.Configs.ShareAsync("flags", """{ "Sale": true }""");
        await swarm.Networks.CreateAsync(NetworkBuilder.Overlay("back"));
        await swarm.Resources.CreateAsync(Publisher.Pages, "home", new PageSpec("Hello"));
        ServiceHandle database = await swarm.Services.CreateAsync(
            ServiceBuilder
                .Replicated("database")
                .Image(Image)
                .Container(static c => c.Command("sleep", "100000").Volume("rows", "/rows").Secret("password"))
        );
        await database.WaitAsync();
        await swarm.Nodes.UpdateAsync((await swarm.Nodes.ListAsync())[0].Id, static spec => spec.Annotations.Labels["zone"] = "a");
    }
}
