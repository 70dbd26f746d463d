// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Client;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Jobs;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Releases.ReleaseWorld;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>
/// Writes what later versions must open. eng/release/stored-files.sh runs it with a release's code, so whatever needs a newer API must
/// check the BASELINE_ symbols.
/// </summary>
public sealed class ReleaseWriter
{
    internal static readonly BackupKey Key = new("the key of the stored backups") { Rounds = 1 };
    internal static readonly Invoice Waiting = new("M\u00fcller", 500.25m);

    [Fact]
    [Slow]
    public async Task Files_AreWritten_AndSmall()
    {
        using var temporary = new TemporaryDirectory();
        string path = Environment.GetEnvironmentVariable("SWARM_STORED_FILES") ?? temporary.At("files.tar.zst");
        var files = new ReleaseFiles();

        files.WriteText("schema", Schema.Describe());
        WriteCluster(files);
#if !BASELINE_efafaf4db
        WriteMove(files);
        WriteRestore(files, isCanceled: false);
        WriteRestore(files, isCanceled: true);
#endif
        await WriteBackupsAndExportsAsync(files, temporary);
        files.Save(path);

        Assert.InRange(new FileInfo(path).Length, 1, 1_000_000);
    }

    internal static Task<TestCluster> StartClusterAsync(System.Collections.Concurrent.ConcurrentQueue<Invoice> invoices) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                ConfigureNode = node =>
                {
                    node.UseFakeImage("box", static process => process.RunUntilKilledAsync());
                    AddApplication(node, invoices);
                },
            }
        );

    private static async Task WriteObjectsAsync(SwarmClient swarm, IServiceProvider services)
    {
        var secret = new SecretSpec
        {
            Annotations = new() { Name = "token" },
            Data = ByteString.CopyFromUtf8("hidden"),
        };
        await swarm.Secrets.CreateAsync(secret);
        await services.GetRequiredService<IJobManager>().PauseKindAsync("invoice");
        await services.GetRequiredService<IJobClient>().EnqueueAsync(Waiting);
    }

    // Each round adds a layer to the chains of the workspace and of its volume.
    private static async Task WriteWorkspaceAsync(SwarmClient swarm)
    {
        Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("alice", Workspace);
        await box.Files.WriteAsync("/large", SandboxWorld.RandomBytes(3_000));
        await box.Files.WriteAsync("/deleted", "deleted");
#if !BASELINE_efafaf4db
        await box.Files.WriteAsync("/home/large", SandboxWorld.RandomBytes(3_000));
        foreach (string round in (string[])["first", "second"])
        {
            await box.Files.WriteAsync("/note", round);
            await box.Files.WriteAsync("/home/note", round);
            await box.SuspendAsync();
            DataSnapshot snapshot = await box.SnapshotAsync(round);
            Assert.True(round == "first" || snapshot.AddedSize < snapshot.Size);
        }

        await box.Files.DeleteAsync("/deleted");
        await box.Files.WriteAsync("/note", "last");
        await box.Files.WriteAsync("/home/note", "last");
#endif
        await box.SuspendAsync();
    }

    private static ReleaseWorld StartDatabase(string rows)
    {
        var world = new ReleaseWorld(seed: 1);
        world.StartNew();
        world.Call(static c => c.Services.CreateAsync(Database.Constraint("node.hostname!=host-1").Build()));
        world.WaitForDatabase().Files[Table] = Encoding.UTF8.GetBytes(rows);
        world.RunFor(25);
        return world;
    }

    private static void WriteCluster(ReleaseFiles files)
    {
        using ReleaseWorld world = StartDatabase("earlier");
        world.Call(() => WriteObjectsAsync(world.Client, world.Machines[0].Program.Services));
        world.Call(() => WriteWorkspaceAsync(world.Client));
#if !BASELINE_efafaf4db
        world.Call(static c => c.Volumes.SnapshotAsync("rows", "rows"));
        world.WaitForDatabase().Files[Table] = "current"u8.ToArray();
#endif
        world.RunFor(25);
        world.Store(files, "cluster");
    }

    private static async Task WriteBackupsAndExportsAsync(ReleaseFiles files, TemporaryDirectory temporary)
    {
        await using TestCluster cluster = await StartClusterAsync([]);
        SwarmClient swarm = cluster.Client;
        await WriteObjectsAsync(swarm, cluster.Leader.Services);
        await swarm.Backups.SaveAsync(temporary.At("state.backup"), new() { Key = Key });
        files["state.backup"] = await File.ReadAllBytesAsync(temporary.At("state.backup"));
#if !BASELINE_efafaf4db
        await WriteWorkspaceAsync(swarm);
        using MemoryStream workspace = new();
        await swarm.Snapshots.ExportAsync((await swarm.Snapshots.ListAsync("alice")).Single(static s => s.Name == "second").Id, workspace);
        files["workspace.snapshot"] = workspace.ToArray();
        using MemoryStream volume = new();
        await swarm.Snapshots.ExportAsync((await swarm.Volumes.SnapshotAsync("home")).Id, volume);
        files["volume.snapshot"] = volume.ToArray();
        using MemoryStream tar = new();
        await swarm.Volumes.ExportAsync("home", tar);
        files["volume.tar"] = tar.ToArray();
        await swarm.Backups.SaveAsync(temporary.At("data.backup"), new() { Key = Key, WithData = true });
        files["data.backup"] = await File.ReadAllBytesAsync(temporary.At("data.backup"));
#endif
    }

#if !BASELINE_efafaf4db
    // The moments are defined by the machines' disks, because the leader's steps differ between releases.
    private static void WriteMove(ReleaseFiles files)
    {
        using ReleaseWorld world = StartDatabase("current");
        (SandboxMachine source, SandboxMachine target) = SlowDown(world);
        Task<string> move = world.Begin(c => c.Volumes.MoveAsync("rows", target.Name));
        (string Name, Func<bool> IsReached)[] moments =
        [
            ("stopped", () => !world.Databases.Any()),
            ("copied", () => target.Layers.UsedBytes > 0),
            ("created", () => ReadRows(target) == ""),
            ("written", () => ReadRows(target) == "current"),
            ("switched", () => world.State.TasksByNode(target.Node.NodeId).Any()),
        ];
        foreach ((string name, Func<bool> isReached) in moments)
        {
            world.Until(isReached);
            Assert.True(!move.IsCompleted && ReadRows(source) == "current", name);
            world.Store(files, $"move-{name}");
        }
    }

    private static void WriteRestore(ReleaseFiles files, bool isCanceled)
    {
        using ReleaseWorld world = StartDatabase("earlier");
        DataSnapshot earlier = world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        world.WaitForDatabase().Files[Table] = "current"u8.ToArray();
        (SandboxMachine home, _) = SlowDown(world);
        using var cancel = new CancellationTokenSource();
        Task restore = world
            .Machines[0]
            .Host.Create("caller")
            .RunAsync(() => world.Client.Volumes.RestoreAsync("rows", earlier, null, cancel.Token));
        if (isCanceled)
        {
            world.Until(() => ReadRows(home) == "");
            cancel.Cancel();
            world.Until(() => restore.IsCompleted);
            Assert.Equal("", ReadRows(home));
            world.Store(files, "restore-canceled");
            return;
        }

        (string Name, Func<bool> IsReached)[] moments =
        [
            ("stopped", () => !world.Databases.Any()),
            ("emptied", () => ReadRows(home) == ""),
            ("written", () => ReadRows(home) == "earlier"),
        ];
        foreach ((string name, Func<bool> isReached) in moments)
        {
            world.Until(isReached);
            Assert.False(restore.IsCompleted, name);
            world.Store(files, $"restore-{name}");
        }
    }

    private static (SandboxMachine Home, SandboxMachine Other) SlowDown(ReleaseWorld world)
    {
        world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.FromMilliseconds(200));
        SandboxMachine home = world.Machines.Single(static machine => ReadRows(machine) is not null);
        return (home, world.Machines.Skip(1).Single(machine => machine != home));
    }

    /// <summary>Returns the table in a machine's volume, an empty string if that has none, or null if it has no volume.</summary>
    internal static string? ReadRows(SandboxMachine machine) =>
        machine.Engine.Volumes.Find("rows") is { } volume
            ? Encoding.UTF8.GetString(volume.Files.Contents.GetValueOrDefault("/table", []))
            : null;
#endif
}
