// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Jobs;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Releases.ReleaseWorld;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>Opens and uses what each release in eng/baselines has written, through public calls.</summary>
public sealed class StoredFileTests
{
    private static readonly string[] All =
    [
        .. File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Releases", "baselines")).Select(static c => c[..9]),
    ];
    private static readonly byte[] Large = SandboxWorld.RandomBytes(3_000);

    public static TheoryData<string> Releases => [.. All];

    // The first release had no snapshots.
    public static TheoryData<string> ReleasesWithData => [.. All[1..]];

    public static MatrixTheoryData<string, string> Moves => new(All[1..], ["stopped", "copied", "created", "written", "switched"]);

    public static MatrixTheoryData<string, string> Restores => new(All[1..], ["stopped", "emptied", "written", "canceled"]);

    // No data can set every field. A field may be renamed or removed, but its name and its number must never get another meaning.
    [Theory]
    [MemberData(nameof(Releases))]
    public void ProtobufFields_KeepTheirNumbersAndTypes(string release)
    {
        ILookup<string, string[]> fields = Split(Schema.Describe()).ToLookup(static field => field[0]);
        string[][] released = [.. Split(Load(release).ReadText("schema"))];

        IEnumerable<string> changed =
            from old in released
            from field in fields[old[0]]
            where (field[1] == old[1] && field[2] != old[2]) || (field[2] == old[2] && field[3] != old[3])
            select $"'{string.Join(' ', old)}' became '{string.Join(' ', field)}'";

        Assert.Contains(released, old => old[0] == "swarm.ext.v1.Claim" && fields.Contains(old[0]));
        Assert.Equal("", string.Join('\n', changed));

        static IEnumerable<string[]> Split(string schema) => schema.Split('\n').Select(static line => line.Split(' '));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public void Cluster_RunsItsServiceAndItsJob(string release)
    {
        using var world = new ReopenedWorld(Load(release), "cluster");

        world.WaitForDatabase();
        world.Call(() => world.Machines[0].Program.Services.GetRequiredService<IJobManager>().ResumeKindAsync("invoice"));
        world.Until(() => !world.Invoices.IsEmpty);

        Assert.Equal([ReleaseWriter.Waiting], world.Invoices);
        Assert.Equal("hidden", Assert.Single(world.State.All<Api.Objects.Secret>()).Spec.Data.ToStringUtf8());
        Assert.Equal(SandboxState.Suspended, world.Find("alice")!.State);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithData))]
    public void Snapshots_AndTheirChains_HaveTheirFiles(string release)
    {
        using var world = new ReopenedWorld(Load(release), "cluster", prunedVolume: "home");
        AssertDatabase(world, "current");
        IReadOnlyList<DataSnapshot> snapshots = world.Call(static c => c.Snapshots.ListAsync());

        world.Call(async () =>
        {
            Sandbox alice = (await world.Client.Sandboxes.FindAsync("alice"))!;
            await AssertLastFilesAsync(alice);
            await AssertForkAsync(world.Client, snapshots.Single(static s => s.Name == "first"));
            await alice.RestoreAsync(snapshots.Single(static s => s.Name == "second"));
            Assert.Equal(("second", "deleted"), (await alice.Files.ReadTextAsync("/note"), await alice.Files.ReadTextAsync("/deleted")));

            // These snapshots don't have the volume, so it stays as it is.
            Assert.Equal("last", await alice.Files.ReadTextAsync("/home/note"));
            await world.Client.Volumes.RestoreAsync("rows", snapshots.Single(static s => s.Name == "rows"));
        });

        AssertDatabase(world, "earlier");
    }

    [Theory]
    [MemberData(nameof(Moves))]
    public void UnfinishedMove_LeavesOneVolume_WithTheRows(string release, string moment)
    {
        using var world = new ReopenedWorld(Load(release), $"move-{moment}");

        AssertDatabase(world, "current");

        // No lock is left.
        world.Call(static c => c.Volumes.MoveAsync("rows"));
        AssertDatabase(world, "current");
        world.Settle(() => world.Machines.Find(static machine => machine.Layers.UsedBytes > 0)?.Name, 120);
    }

    [Theory]
    [MemberData(nameof(Restores))]
    public void UnfinishedRestore_IsFinished_OrUndoneIfItWasCanceled(string release, string moment)
    {
        using var world = new ReopenedWorld(Load(release), $"restore-{moment}");

        // The caller was never told that it had succeeded, so undoing it would be right too. An empty volume would not.
        string rows = Encoding.UTF8.GetString(world.WaitForDatabase().Files[Table]);
        Assert.Contains(rows, moment == "canceled" ? (string[])["current"] : ["earlier", "current"]);
        AssertDatabase(world, rows);

        // No lock is left.
        world.Call(static c => c.Volumes.MoveAsync("rows"));
        AssertDatabase(world, rows);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Backup_IsRestored(string release)
    {
        ConcurrentQueue<Invoice> invoices = [];
        await using TestCluster cluster = await ReleaseWriter.StartClusterAsync(invoices);

        await RestoreAsync(cluster, Load(release)["state.backup"]);

        await cluster.Leader.Services.GetRequiredService<IJobManager>().ResumeKindAsync("invoice");
        await Eventually.TrueAsync("the job has run", () => Task.FromResult(invoices.Contains(ReleaseWriter.Waiting)));
        Assert.Equal("hidden", Assert.Single(cluster.State.All<Api.Objects.Secret>()).Spec.Data.ToStringUtf8());
    }

    [Theory]
    [MemberData(nameof(ReleasesWithData))]
    public async Task BackupWithData_AndExports_HaveTheirFiles(string release)
    {
        ReleaseFiles files = Load(release);
        await using TestCluster cluster = await ReleaseWriter.StartClusterAsync([]);
        SwarmClient swarm = cluster.Client;

        await RestoreAsync(cluster, files["data.backup"]);
        Sandbox alice = (await swarm.Sandboxes.FindAsync("alice"))!;
        await AssertLastFilesAsync(alice);

        await alice.Files.DeleteAsync("/home/large");
        await swarm.Volumes.ImportAsync("home", new MemoryStream(files["volume.tar"]));
        await AssertLastFilesAsync(alice);

        await alice.Files.DeleteAsync("/home/large");
        await swarm.Volumes.RestoreAsync("home", await swarm.Snapshots.ImportAsync(new MemoryStream(files["volume.snapshot"])));
        await AssertLastFilesAsync(alice);

        await AssertForkAsync(swarm, await swarm.Snapshots.ImportAsync(new MemoryStream(files["workspace.snapshot"])));
    }

    private static ReleaseFiles Load(string release) =>
        ReleaseFiles.Load(Path.Combine(AppContext.BaseDirectory, "Releases", "Files", $"{release}.tar.zst"));

    private static async Task RestoreAsync(TestCluster cluster, byte[] backup)
    {
        using var temporary = new TemporaryDirectory();
        await File.WriteAllBytesAsync(temporary.At("backup"), backup);
        await cluster.Client.Backups.RestoreAsync(temporary.At("backup"), new() { Key = ReleaseWriter.Key });
    }

    private static void AssertDatabase(ReopenedWorld world, string rows)
    {
        Assert.Equal(rows, Encoding.UTF8.GetString(world.WaitForDatabase().Files[Table]));
        world.Settle(() => world.Machines.Count(static m => ReleaseWriter.ReadRows(m) is not null) > 1 ? "two volumes" : null, 120);

        // Nodes report their volumes every 20 seconds.
        world.RunFor(25);
        Assert.Equal(rows, Encoding.UTF8.GetString(world.WaitForDatabase().Files[Table]));
    }

    private static async Task AssertLastFilesAsync(Sandbox box)
    {
        Assert.Equal(("last", "last"), (await box.Files.ReadTextAsync("/note"), await box.Files.ReadTextAsync("/home/note")));
        Assert.Equal(Large, await box.Files.ReadBytesAsync("/large"));
        Assert.Equal(Large, await box.Files.ReadBytesAsync("/home/large"));
        Assert.Null(await box.Files.GetInfoAsync("/deleted"));
    }

    private static async Task AssertForkAsync(SwarmClient swarm, DataSnapshot snapshot)
    {
        Sandbox fork = await swarm.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(snapshot));
        Assert.Equal(snapshot.Name, await fork.Files.ReadTextAsync("/note"));
        Assert.Equal(Large, await fork.Files.ReadBytesAsync("/large"));
    }
}
